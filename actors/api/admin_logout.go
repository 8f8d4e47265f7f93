package api

import (
	"time"

	"chronik/actors/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
)

// logOut first catches up with the cluster, so that clients cannot come back with a password that was just replaced.
// If that fails, it closes their connections all the same.
func logOut(c *Call, r *admincall.LogOutRequest, reply respond[admincall.LogOutResponse]) {
	const timeout = 3 * time.Second
	barrier := func(to message.ReplyTo) any {
		return &message.MetaCommand{ReplyTo: to, Kind: message.CmdBarrier, Deadline: c.Now().Add(timeout)}
	}
	c.AskWithin(timeout, c.Client.Node.Metadata(), barrier, func(answer any) {
		caughtUp, _ := answer.(*message.MetaCommandReply)
		askProvision(c, provision.Request{Step: provision.LogOut, User: r.User}, func(got *message.ProvisionReply) {
			if got == nil || got.Status.LoggedOut == nil {
				reply(nil, extension.Errorf(kerror.RequestTimedOut, "timed out"))
				return
			}
			reply(&admincall.LogOutResponse{Connections: *got.Status.LoggedOut, Members: got.Status.Members,
				Stale: caughtUp == nil || !caughtUp.Caught()}, nil)
		})
	})
}
