package api

import (
	"errors"
	"maps"
	"slices"
	"time"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// controllerHealthTimeout is short, so that a hanging controller does not make this broker seem unreachable.
const controllerHealthTimeout = 2 * time.Second

// managingNode returns the node that serves a call meant for the metadata leader: the leader if it is a dedicated
// controller, which clients cannot reach, and otherwise this node.
func managingNode(c *Call) wal.ReplicaID {
	if n := c.Image().Nodes[c.View().Leader(wal.MetaGroup).Leader]; n != nil && n.ControllerOnly {
		return n.Replica
	}
	return c.Client.Node.Self()
}

// callNode makes a peer call to a node on behalf of a handler, like peerlink.Call.Ask.
func callNode[Req, Resp any](c *Call, call *peerlink.Call[Req, Resp], to wal.ReplicaID, timeout time.Duration, req Req,
	done func(Resp, error)) {
	pid, build := call.Route(c.host.Self(), c.Client.Node, to, timeout, req)
	askWithin(c, timeout, pid, build, func(reply message.Reply, _ bool) { done(call.Outcome(reply)) })
}

// relayed returns a callback that relays the result of a peer call as the response to an authorized admin call.
func relayed[Resp any](c *Call, to wal.ReplicaID, reply respond[Resp]) func(Resp, error) {
	return func(resp Resp, err error) {
		var refusal *extension.Error
		switch n := c.Image().NodeByReplica(to); {
		case !errors.As(err, &refusal):
			reply(&resp, nil)
		case !peerlink.Unanswered(err) || n == nil:
			reply(nil, refusal)
		case n.ID == c.View().NodeID:
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "node %d is busy; try again", n.ID))
		default:
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "controller %d does not answer", n.ID))
		}
	}
}

// callManager passes an authorized admin call to managingNode.
func callManager[Req, Resp any](c *Call, call *peerlink.Call[Req, Resp], req *Req, reply respond[Resp]) {
	to := managingNode(c)
	callNode(c, call, to, Patience, *req, relayed(c, to, reply))
}

// replyWithControllers adds the reports of the dedicated controllers to this broker's.
func replyWithControllers(c *Call, r *health.Report, reply respond[health.Report]) {
	im := c.Image()
	count := len(im.Nodes) - im.Brokers()
	if count == 0 {
		reply(r, nil)
		return
	}
	r.Controllers = map[int32]*health.Report{}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		if !im.IsController(id) {
			continue
		}
		callNode(c, peerlink.Health, im.Nodes[id].Replica, controllerHealthTimeout, extension.None{},
			func(got health.Report, err error) {
				r.Controllers[int32(id)] = nil
				if err == nil {
					markPeerPort(c, &got)
					r.Controllers[int32(id)] = &got
				}
				if len(r.Controllers) == count {
					reply(r, nil)
				}
			})
	}
}
