package api

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
)

// answerProvision answers a request of `cluster secure`, and reports whether it was one.
func (c *Call) answerProvision(req *kmsg.AlterUserSCRAMCredentialsRequest) bool {
	raw, _ := protocol.Tag(&req.UnknownTags, provision.Tag)
	if raw == nil || len(req.Deletions)+len(req.Upsertions) > 0 {
		return false
	}
	var r provision.Request
	switch {
	case len(raw) > provision.MaxRequest || json.Unmarshal(raw, &r) != nil:
		c.replyProvision(provision.Status{Error: "malformed request"})
	case r.Step != provision.Close:
		c.provision(r)
	case c.Client.Principal == Anonymous || c.Image().Security == nil:
		// Whoever ends plaintext must have shown that they can do without it.
		c.replyProvision(provision.Status{Error: "plaintext can be ended only by an administrator who has logged in"})
	default:
		c.provisionCommand(message.CmdClosePlaintext, struct{}{})
	}
	return true
}

func (c *Call) provision(r provision.Request) {
	ask := func(to message.ReplyTo) any { return &message.Provision{ReplyTo: to, Request: r} }
	c.Ask(c.View().Broker(), ask, func(answer any) {
		switch reply, ok := answer.(*message.ProvisionReply); {
		case !ok:
			c.replyProvision(provision.Status{Error: "timed out", Retriable: true})
		case reply.Enable != nil:
			c.provisionCommand(message.CmdEnableSecurity, reply.Enable)
		default:
			c.replyProvision(reply.Status)
		}
	})
}

func (c *Call) provisionCommand(kind message.CommandKind, body any) {
	c.command(kind, body, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
		if code == kerror.None {
			c.provision(provision.Request{Step: provision.Describe})
			return
		}
		if text == "" {
			text = code.String()
		}
		c.replyProvision(provision.Status{Error: text,
			Retriable: code == kerror.NotController || code == kerror.RequestTimedOut})
	})
}

func (c *Call) replyProvision(s provision.Status) {
	b, err := json.Marshal(s)
	if err != nil {
		panic("BUG: a provisioning status does not encode: " + err.Error())
	}
	resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	resp.UnknownTags.Set(provision.Tag, b)
	c.Reply(resp)
}
