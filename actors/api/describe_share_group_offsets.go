package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/protocol/kerror"
)

// describeShareGroupOffsets answers DescribeShareGroupOffsets 0-1 (KIP-932, KIP-1226). Each group's
// coordinator is asked.
func describeShareGroupOffsets(c *Call) {
	req := c.Request.(*kmsg.DescribeShareGroupOffsetsRequest)
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	resp.Groups = make([]kmsg.DescribeShareGroupOffsetsResponseGroup, len(req.Groups))
	arrived := gather(len(req.Groups), func() { c.Reply(resp) })
	for i := range req.Groups {
		one := *req
		one.Groups = req.Groups[i : i+1 : i+1]
		answered := func(r kmsg.Response) {
			resp.Groups[i] = r.(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0]
			arrived()
		}
		if c.lacks(cluster.ShareVersion) {
			answered(group.Refuse(&one, kerror.UnsupportedVersion))
			continue
		}
		if req.Groups[i].GroupID == "" {
			answered(group.Refuse(&one, kerror.None)) // the response for a group that does not exist
			continue
		}
		c.askShareOffsets(req.Groups[i].GroupID, &one, c.Monotonic()+shareCoordinatorTimeout, answered)
	}
}
