package ask

import (
	"encoding/json"
	"time"

	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

// replyGrace lets the metadata replica report a missed deadline itself, since it knows the cause.
const replyGrace = time.Second

// Command runs a metadata command, whose ReplyTo and Deadline it sets. No reply counts as REQUEST_TIMED_OUT, after
// which the command may still be applied.
func (b *Box) Command(c message.MetaCommand, timeout time.Duration, done func(*message.MetaCommandReply)) Handle {
	build := func(to message.ReplyTo) *message.MetaCommand {
		c.ReplyTo, c.Deadline = to, b.clock.Now().Add(timeout)
		return &c
	}
	return For(b, b.metadata(), timeout+replyGrace, build, func(reply *message.MetaCommandReply, err error) {
		if err != nil {
			reply = &message.MetaCommandReply{Reason: kerror.RequestTimedOut, Message: "metadata command timed out"}
		}
		done(reply)
	})
}

// Propose runs a metadata command, and calls done with the body of its reply, or with an *extension.Error.
func Propose[C any](b *Box, kind message.CommandKind, body C, timeout time.Duration,
	done func(json.RawMessage, error)) Handle {
	command := message.MetaCommand{Kind: kind, Body: must.JSON(body)}
	return b.Command(command, timeout, func(reply *message.MetaCommandReply) { done(reply.Body, ErrorOf(reply)) })
}

// ErrorOf returns nil, or the *extension.Error of a command that has failed as a whole.
func ErrorOf(reply *message.MetaCommandReply) error {
	if reply.Reason == kerror.None {
		return nil
	}
	return extension.ErrorFor(reply.Reason, reply.Message)
}

// CatchUp waits until this node has applied all metadata committed before the call, and tells done whether that succeeded.
func (b *Box) CatchUp(timeout time.Duration, done func(caught bool)) Handle {
	return b.Command(message.MetaCommand{Kind: message.CmdBarrier}, timeout,
		func(reply *message.MetaCommandReply) { done(reply.Caught()) })
}
