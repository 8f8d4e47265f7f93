package api

import (
	"cmp"
	"encoding/json"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// backupTask passes a command to the backup actor.
func backupTask(c *Call, r *message.BackupRequest, reply respond[admincall.BackupTask]) {
	switch controller := leadingController(c); {
	case r.Op == message.BackupRestoreTopic && internalName(r.As):
		reply(nil, extension.Errorf(kerror.InvalidTopicException, "the new topic cannot have the name of an internal topic"))
	case c.Client.Node.Backups == nil:
		reply(nil, extension.Errorf(kerror.InvalidRequest,
			"restore points need an object store; start every node with --object-store"))
	case controller != nil:
		callController(c, controller, message.ControllerBackup, Patience, r, reply)
	default:
		ask := func(to message.ReplyTo) any { return &message.BackupCall{ReplyTo: to, Request: *r} }
		c.Ask(c.Client.Node.Backups, ask, func(answer any) {
			got, _ := answer.(*message.BackupReply)
			got = cmp.Or(got, &message.BackupReply{Reason: kerror.RequestTimedOut})
			if got.Reason != kerror.None {
				reply(nil, extension.ErrorFor(got.Reason, got.Message))
				return
			}
			var task admincall.BackupTask
			if err := json.Unmarshal(got.Answer, &task); err != nil {
				panic("BUG: a backup task does not decode: " + err.Error())
			}
			reply(&task, nil)
		})
	}
}
