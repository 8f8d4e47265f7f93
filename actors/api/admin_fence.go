package api

import (
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// alterFence returns the handler of `cluster take-over-store` or `cluster detach-store`.
func alterFence(op message.FenceOp) adminHandler[extension.None, extension.None] {
	return func(c *Call, _ *extension.None, done respond[extension.None]) {
		change, store := message.FenceChange{Op: op}, c.Client.Node.Health.ObjectStore.Load()
		reply := func(code kerror.Code, text string) { done(&extension.None{}, extension.ErrorFor(code, text)) }
		switch err := c.Image().Require(cluster.Level4, "fencing the object store"); {
		case err != nil && change.Op == message.FenceDetach:
			reply(kerror.UnsupportedVersion, "detaching needs feature level 4, but upgrading a copy would fence the "+
				"original; restart this copy without --object-store, or with the URL of a copy of the prefix")
		case err != nil:
			reply(kerror.UnsupportedVersion, err.Error())
		case store == nil:
			reply(kerror.InvalidRequest, "this node has no object store; start every node with --object-store")
		default:
			change.Seen = store.RivalEpoch
			c.whenClaimed(c.Monotonic()+commandPatience, func() {
				c.propose(message.CmdFence, change, false, commandPatience, &cluster.Fence{}, reply)
			})
		}
	}
}

// whenClaimed runs the callback once the cluster has claimed its object store, or at the deadline. A new cluster already
// serves clients while it makes the claim.
func (c *Call) whenClaimed(deadline time.Duration, then func()) {
	if c.Image().ObjectStore != nil || c.Monotonic() >= deadline {
		then()
		return
	}
	c.After(lookAgain, func() { c.whenClaimed(deadline, then) })
}
