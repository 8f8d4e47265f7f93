package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// saslHandshake answers SaslHandshake, which chooses the mechanism of a login.
func saslHandshake(c *Call) {
	req, session := c.Request.(*kmsg.SASLHandshakeRequest), c.Client.Session
	resp := kmsg.NewPtrSASLHandshakeResponse()
	code := session.Handshake(req.Mechanism, req.Version)
	resp.ErrorCode = int16(code)
	if code != kerror.IllegalSaslState {
		resp.SupportedMechanisms = session.Listener.Mechanisms()
	}
	c.Reply(resp)
	session.CloseIfFailed()
}
