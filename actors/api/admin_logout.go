package api

import (
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
)

// logOut ends a user's console sessions and closes the user's connections to this node. It first catches up with the
// metadata log, so that clients cannot reconnect with a password that was just replaced. The connections are closed even if
// the other steps fail.
func logOut(c *Call, r *admincall.LogOutRequest, reply respond[admincall.LogOutResponse]) {
	const timeout = 3 * time.Second
	catchUpMetadata(c, timeout, func(stale bool) {
		if stale || !c.Client.Node.View.Image().Sessions.HasUser(r.User) {
			closeConnectionsOf(c, r.User, stale, reply)
			return
		}
		end := cluster.SessionChange{EndUser: r.User}
		c.propose(message.CmdAlterSessions, end, false, timeout, &struct{}{}, func(code kerror.Code, _ string) {
			closeConnectionsOf(c, r.User, code != kerror.None, reply)
		})
	})
}

func closeConnectionsOf(c *Call, user string, stale bool, reply respond[admincall.LogOutResponse]) {
	askProvision(c, provision.Request{Step: provision.LogOut, User: user}, func(got *message.ProvisionReply) {
		if got == nil || got.Status.LoggedOut == nil {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "timed out"))
			return
		}
		reply(&admincall.LogOutResponse{Connections: *got.Status.LoggedOut, Members: got.Status.Members, Stale: stale}, nil)
	})
}
