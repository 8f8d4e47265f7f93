package api

import (
	"encoding/json"
	"time"

	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
)

// commandPatience is the timeout of commands whose request has none. It is shorter than the timeouts of
// clients (10 seconds for some, 30 for the Java client), so that they learn what went wrong.
const commandPatience = 8 * time.Second

// command sends a metadata command to the metadata replica. then gets the outcome once this node has
// applied the change. result is filled in only if code is None.
func (c *Call) command(kind message.CommandKind, body any, validateOnly bool, timeout time.Duration, result any, then func(code kerror.Code, text string)) {
	if !validateOnly {
		then = c.audited(kind, body, result, then)
	}
	c.propose(kind, body, validateOnly, timeout, result, then)
}

// propose is command without the audit event.
func (c *Call) propose(kind message.CommandKind, body any, validateOnly bool, timeout time.Duration, result any,
	then func(code kerror.Code, text string),
) {
	ask := &message.MetaCommand{Kind: kind, Body: must.JSON(body), ValidateOnly: validateOnly, Deadline: c.Now().Add(timeout)}
	askWithin(c, timeout+grace, c.Client.Node.Metadata(), func(r message.ReplyTo) any {
		ask.ReplyTo = r
		return ask
	}, func(r *message.MetaCommandReply, ok bool) {
		switch {
		case !ok && c.Client.Node.Metadata() == nil:
			then(kerror.NotController, NoLeaderText)
		case !ok:
			then(kerror.RequestTimedOut, "")
		case r.Reason != kerror.None:
			then(r.Reason, r.Message)
		default:
			if err := json.Unmarshal(r.Body, result); err != nil {
				then(kerror.UnknownServerError, "cannot decode the metadata leader's response: "+err.Error())
				return
			}
			then(kerror.None, "")
		}
	})
}

func millis(n int32) time.Duration { return time.Duration(max(n, 0)) * time.Millisecond }

// catchUpMetadata waits until this node has applied all committed metadata. stale is set if that failed.
func catchUpMetadata(c *Call, timeout time.Duration, then func(stale bool)) {
	barrier := func(to message.ReplyTo) any {
		return &message.MetaCommand{ReplyTo: to, Kind: message.CmdBarrier, Deadline: c.Now().Add(timeout)}
	}
	askWithin(c, timeout, c.Client.Node.Metadata(), barrier, func(got *message.MetaCommandReply, ok bool) {
		then(!ok || !got.Caught())
	})
}
