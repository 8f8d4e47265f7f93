package api

import (
	"net"
	"time"

	"chronik/actors/access/audit"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/provision"
)

const forwardedStepTimeout = 5 * time.Second

// provisionStep answers a step of `cluster secure`.
func provisionStep(c *Call, r *provision.Request, reply respond[provision.Status]) {
	if r.Controller != nil {
		provisionController(c, r, reply)
		return
	}
	askProvision(c, *r, func(got *message.ProvisionReply) {
		switch {
		case got == nil:
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "timed out"))
		case got.NewCA != nil:
			provisionCommand(c, message.CmdReplaceCA, got.NewCA, reply)
		case got.Enable != nil:
			provisionCommand(c, message.CmdEnableSecurity, got.Enable, reply)
		case got.Status.Error != "":
			reply(&got.Status, extension.ErrorFor(kerror.InvalidRequest, got.Status.Error))
		default:
			reply(&got.Status, nil)
		}
	})
}

// provisionController forwards a step to a dedicated controller, unless this broker would refuse the step itself: a
// controller cannot tell whether the brokers can be secured. Secrets are encrypted for the controller, so neither this node
// nor the network can read them.
func provisionController(c *Call, r *provision.Request, reply respond[provision.Status]) {
	own := &provision.Request{Step: provision.Describe, KnowsControllers: r.KnowsControllers}
	provisionStep(c, own, func(st *provision.Status, err *extension.Error) {
		im, id := c.Image(), kafka.NodeID(*r.Controller)
		switch {
		case err != nil:
			reply(nil, err)
		case !im.IsController(id) || !im.AtLeast(cluster.Level5):
			reply(nil, extension.Errorf(kerror.InvalidRequest, "node %d is not a dedicated controller at feature level 5", id))
		case st.Obstacle != "" && r.Step != provision.Describe:
			reply(nil, extension.ErrorFor(kerror.InvalidRequest, st.Obstacle))
		default:
			to := im.Nodes[id].Replica
			answer := relayed(c, to, reply)
			callNode(c, peerlink.Secure, to, forwardedStepTimeout, *r, func(st provision.Status, err error) {
				if err == nil && st.Error != "" {
					err = extension.ErrorFor(kerror.InvalidRequest, st.Error)
				}
				answer(st, err)
			})
		}
	})
}

func replaceCA(c *Call, r *admincall.ReplaceCARequest, reply respond[provision.Status]) {
	provisionStep(c, &provision.Request{Step: provision.ReplaceCA, Sealed: r.Sealed}, reply)
}

func closePlaintext(c *Call, _ *provision.Request, reply respond[provision.Status]) {
	// Requiring a login proves that the caller can still connect once plaintext is disabled.
	if c.Client.Principal == Anonymous || c.Image().Security == nil {
		reply(nil, extension.Errorf(kerror.InvalidRequest,
			"plaintext can be ended only by an administrator who has logged in"))
		return
	}
	provisionCommand(c, message.CmdClosePlaintext, struct{}{}, reply)
}

// askProvision asks the broker actor to run a provisioning step. The callback receives nil after a timeout.
func askProvision(c *Call, r provision.Request, then func(*message.ProvisionReply)) {
	remote := net.JoinHostPort(c.Client.Address(), itoa(int64(c.Client.Port)))
	ask := func(to message.ReplyTo) any { return &message.Provision{ReplyTo: to, Request: r, Remote: remote} }
	askFor(c, c.Client.Node.Broker(), ask, func(got *message.ProvisionReply, _ bool) {
		then(got)
	})
}

func provisionCommand(c *Call, kind message.CommandKind, body any, reply respond[provision.Status]) {
	c.propose(kind, body, false, commandPatience, &struct{}{}, func(code kerror.Code, text string) {
		if code != kerror.None {
			reply(nil, extension.ErrorFor(code, text))
			return
		}
		c.Client.finishAudit(audit.OK, "") // the change is committed, even if describing it fails
		provisionStep(c, &provision.Request{Step: provision.Describe}, reply)
	})
}
