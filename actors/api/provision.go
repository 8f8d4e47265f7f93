package api

import (
	"cmp"
	"encoding/json"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/audit"
	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
)

// answerProvision answers a request of `cluster secure` or `user logout`, and reports whether it was one.
func (c *Call) answerProvision(req *kmsg.AlterUserSCRAMCredentialsRequest) bool {
	raw, _ := protocol.Tag(&req.UnknownTags, provision.Tag)
	if raw == nil || len(req.Deletions)+len(req.Upsertions) > 0 {
		return false
	}
	var r provision.Request
	switch {
	case len(raw) > provision.MaxRequest || json.Unmarshal(raw, &r) != nil:
		c.replyProvision(provision.Status{Error: "malformed request"})
	case r.Step == provision.LogOut:
		c.logOut(r)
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

// logOut first catches up with the cluster, so that clients cannot come back with a password that was just replaced.
// If that fails, it closes their connections all the same.
func (c *Call) logOut(r provision.Request) {
	const timeout = 3 * time.Second
	barrier := func(to message.ReplyTo) any {
		return &message.MetaCommand{ReplyTo: to, Kind: message.CmdBarrier, Deadline: c.Now().Add(timeout)}
	}
	c.AskWithin(timeout, c.Client.Node.Metadata(), barrier, func(answer any) {
		caughtUp, _ := answer.(*message.MetaCommandReply)
		c.askProvision(r, func(reply *message.ProvisionReply) {
			if caughtUp == nil || !caughtUp.Caught() {
				reply.Status.Error = "the node has no contact with the metadata leader, and may still accept an old password"
			}
			c.replyProvision(reply.Status)
		})
	})
}

// askProvision has the broker take a step, and audits those that change the node itself.
func (c *Call) askProvision(r provision.Request, then func(*message.ProvisionReply)) {
	record := func(outcome string) {
		switch r.Step {
		case provision.LogOut:
			c.recordChange(string(r.Step), acl.User, "User:"+r.User, "", outcome)
		case provision.Enroll, provision.Require:
			c.recordChange(string(r.Step)+"-secret", acl.Cluster, acl.ClusterName, "", outcome)
		}
	}
	c.Client.unaudited = func() { record(unknownOutcome) }
	remote := net.JoinHostPort(c.Client.Address(), itoa(int64(c.Client.Port)))
	ask := func(to message.ReplyTo) any { return &message.Provision{ReplyTo: to, Request: r, Remote: remote} }
	c.Ask(c.Client.Node.Broker(), ask, func(answer any) {
		reply, ok := answer.(*message.ProvisionReply)
		if !ok {
			reply = &message.ProvisionReply{Status: provision.Status{Error: "timed out", Retriable: true}}
		}
		c.Client.unaudited = nil
		record(cmp.Or(reply.Status.Error, audit.OK))
		then(reply)
	})
}

func (c *Call) provision(r provision.Request) {
	c.askProvision(r, func(reply *message.ProvisionReply) {
		switch {
		case reply.NewCA != nil:
			c.provisionCommand(message.CmdReplaceCA, reply.NewCA)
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
