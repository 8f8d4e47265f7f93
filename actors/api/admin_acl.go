package api

import (
	"time"

	"chronik/actors/access/audit"
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// maxObservation bounds how long ACLs are suspended if `acl learn` is killed.
const maxObservation = 24 * time.Hour

// aclFindings answers `acl why`, and gives `acl learn` its result.
func aclFindings(c *Call, ask *admincall.ACLControl, reply respond[admincall.ACLAnswer]) {
	if !c.Config().Access.Authorize {
		reply(nil, extension.ErrorFor(kerror.SecurityDisabled, ""))
		return
	}
	askFor(c, c.Client.Node.Audit.PID(), func(r message.ReplyTo) any {
		return &audit.Query{ReplyTo: r, Principal: ask.Principal, Observation: ask.Observation}
	}, func(r *audit.Report, ok bool) {
		if ok {
			reply(&admincall.ACLAnswer{ACLFindings: r.ACLFindings}, nil)
		} else {
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "timed out; the disk of the audit log may be stalled"))
		}
	})
}

// aclObserve starts or ends the observation of `acl learn`.
func aclObserve(c *Call, ask *admincall.ACLControl, reply respond[admincall.ACLAnswer]) {
	now := c.Now().UnixMilli()
	o := &message.Observe{Principal: ask.Principal, Now: now, Until: now + *ask.ObserveMs}
	done := func(code kerror.Code, text string) {
		reply(&admincall.ACLAnswer{Observation: o.Until}, extension.ErrorFor(code, code.String()+": "+text))
	}
	switch err := requireAccessLevel(c.Image()); {
	case !c.Config().Access.Authorize:
		done(kerror.SecurityDisabled, "")
	case *ask.ObserveMs < 0 || *ask.ObserveMs > maxObservation.Milliseconds():
		reply(nil, extension.Errorf(kerror.InvalidRequest, "an observation may last at most %v", maxObservation))
	case err != nil:
		done(kerror.UnsupportedVersion, err.Error())
	default:
		c.propose(message.CmdAlterACLs, message.AlterACLs{Observe: o}, false, commandPatience,
			&message.AccessResults{}, done)
	}
}
