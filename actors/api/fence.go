package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/kerror"
)

// alterFence answers `cluster take-over-store` and `cluster detach-store`, and reports whether the request was one
// of them. The gate has checked Alter on the cluster.
func alterFence(c *Call, req *kmsg.AlterPartitionAssignmentsRequest) bool {
	raw, _ := protocol.Tag(&req.UnknownTags, message.FenceTag)
	if raw == nil {
		return false
	}
	change, store := message.FenceChange{Op: message.FenceOp(raw)}, c.Client.Node.Health.ObjectStore.Load()
	reply := func(code kerror.Code, text string) {
		resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
		resp.ErrorCode, resp.ErrorMessage = int16(code), nullable(text)
		if code == kerror.None {
			resp.UnknownTags.Set(message.FenceTag, []byte(change.Op))
		}
		c.Reply(resp)
	}
	switch err := c.Image().Require(cluster.Level4, "fencing the object store"); {
	case change.Op != message.FenceTakeOver && change.Op != message.FenceDetach:
		reply(kerror.InvalidRequest, "unknown operation on the object store")
	case err != nil && change.Op == message.FenceDetach:
		reply(kerror.UnsupportedVersion, "detaching needs feature level 4, but upgrading a copy would fence the "+
			"original; restart this copy without --object-store, or with the URL of a copy of the prefix")
	case err != nil:
		reply(kerror.UnsupportedVersion, err.Error())
	case store == nil:
		reply(kerror.InvalidRequest, "this node has no object store; start every node with --object-store")
	default:
		change.Seen = store.RivalEpoch
		c.command(message.CmdFence, change, false, commandPatience, &cluster.Fence{}, reply)
	}
	return true
}
