package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
)

// streamsGroupDescribe answers StreamsGroupDescribe 0-1 (KIP-1071). Each group's coordinator is asked.
func streamsGroupDescribe(c *Call) {
	req := c.Request.(*kmsg.StreamsGroupDescribeRequest)
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	resp.Groups = make([]kmsg.StreamsGroupDescribeResponseGroup, len(req.Groups))
	c.describeEach(cluster.StreamsVersion, req.Groups, func(id string) kmsg.Request {
		one := *req
		one.Groups = []string{id}
		return &one
	}, func(i int, r kmsg.Response) {
		g := r.(*kmsg.StreamsGroupDescribeResponse).Groups[0]
		g.AuthorizedOperations = operations(req.IncludeAuthorizedOperations && g.ErrorCode == 0, groupOperations)
		resp.Groups[i] = g
	}, func() { c.Reply(resp) })
}
