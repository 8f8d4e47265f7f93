package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/auth"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// saslAuthenticate answers SaslAuthenticate, and the headerless SASL messages that follow SaslHandshake version 0.
func saslAuthenticate(c *Call) {
	session := c.Client.Session
	bare := session.Bare()
	respond := func(r auth.Response) {
		if r.User != "" {
			c.Client.Principal, c.Client.Claim = "User:"+r.User, r.Claim
		}
		if r.Delay == 0 {
			c.replySASL(r, bare)
			return
		}
		c.After(r.Delay, func() { c.replySASL(r, bare) })
	}
	r, worker, job := session.Authenticate(c.Request.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)
	if job == nil {
		respond(r)
		return
	}
	askFor(c, worker, func(to message.ReplyTo) any { job.ReplyTo = to; return job }, func(done *auth.JobReply, _ bool) {
		respond(session.Finish(done))
	})
}

func (c *Call) replySASL(r auth.Response, bare bool) {
	switch {
	case r.Drop, bare && (r.Code != kerror.None || r.Message == nil): // a headerless message cannot carry an error
		c.NoReply()
	case bare:
		c.ReplyParts([][]byte{r.Message}, nil)
	default:
		resp := kmsg.NewPtrSASLAuthenticateResponse()
		resp.ErrorCode, resp.ErrorMessage = int16(r.Code), nullable(r.Text)
		resp.SASLAuthBytes = r.Message
		resp.SessionLifetimeMillis = r.Lifetime.Milliseconds()
		c.Reply(resp)
	}
	c.Client.Session.CloseIfFailed()
}
