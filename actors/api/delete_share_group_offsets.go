package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/protocol/kerror"
)

// deleteShareGroupOffsets answers DeleteShareGroupOffsets 0 (KIP-932).
func deleteShareGroupOffsets(c *Call) {
	req := c.Request.(*kmsg.DeleteShareGroupOffsetsRequest)
	if c.lacks(cluster.ShareVersion) {
		c.Reply(group.Refuse(req, kerror.UnsupportedVersion))
		return
	}
	c.passShareOffsets(req.GroupID)
}
