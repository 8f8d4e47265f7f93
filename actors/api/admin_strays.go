package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// listStrays returns this node's stray replicas. It first catches up with the metadata log, since a lagging node has not
// detected its strays yet.
func listStrays(c *Call, _ *extension.None, reply respond[admincall.StrayList]) {
	catchUpMetadata(c, commandPatience, func(stale bool) {
		ask := func(to message.ReplyTo) any { return &message.ListStrays{ReplyTo: to} }
		askFor(c, c.Client.Node.Broker(), ask, func(got *message.ListStraysReply, ok bool) {
			if !ok || stale {
				reply(nil, extension.Errorf(kerror.RequestTimedOut, "the node's metadata may be stale; see `cluster doctor`"))
				return
			}
			reply(&admincall.StrayList{Strays: got.Strays}, nil)
		})
	})
}

func resolveStrays(c *Call, r *message.ResolveStrays, reply respond[extension.None]) {
	c.propose(message.CmdResolveStrays, r, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
		reply(&extension.None{}, extension.ErrorFor(code, text))
	})
}
