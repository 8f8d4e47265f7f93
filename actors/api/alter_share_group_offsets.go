package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/protocol/kerror"
)

// alterShareGroupOffsets answers AlterShareGroupOffsets 0 (KIP-932).
func alterShareGroupOffsets(c *Call) {
	req := c.Request.(*kmsg.AlterShareGroupOffsetsRequest)
	if c.lacks(cluster.ShareVersion) {
		c.Reply(group.Refuse(req, kerror.UnsupportedVersion))
		return
	}
	c.passShareOffsets(req.GroupID)
}
