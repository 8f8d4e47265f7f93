package api

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// controllerHealthTimeout is short, so that a hanging controller does not make this broker seem unreachable.
const controllerHealthTimeout = 2 * time.Second

// leadingController returns the metadata leader if it is a dedicated controller, which clients cannot reach.
func leadingController(c *Call) *cluster.Node {
	if n := c.Image().Nodes[c.View().Leader(wal.MetaGroup).Leader]; n != nil && n.ControllerOnly {
		return n
	}
	return nil
}

// callController passes an authorized admin call to a dedicated controller.
func callController[Req, Resp any](c *Call, n *cluster.Node, service message.ControllerService, timeout time.Duration,
	req *Req, reply respond[Resp]) {
	body, err := json.Marshal(req)
	if err != nil {
		reply(nil, extension.ErrorFor(kerror.InvalidRequest, err.Error()))
		return
	}
	call := func(to message.ReplyTo) any {
		return &message.ControllerCall{ReplyTo: to, ControllerRequest: message.ControllerRequest{Service: service, Body: body}}
	}
	c.AskWithin(timeout, c.Client.Node.Link(n.Replica), call, controllerAnswer(n, reply))
}

// controllerAnswer returns the function that passes on the reply to a ControllerCall.
func controllerAnswer[Resp any](n *cluster.Node, reply respond[Resp]) func(any) {
	return func(answer any) {
		var resp Resp
		switch got, ok := answer.(*message.ControllerReply); {
		case !ok:
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "controller %d does not answer", n.ID))
		case got.Reason != kerror.None:
			reply(nil, extension.ErrorFor(got.Reason, got.Message))
		case json.Unmarshal(got.Body, &resp) != nil:
			reply(nil, extension.Errorf(kerror.UnknownServerError, "malformed response from controller %d", n.ID))
		default:
			reply(&resp, nil)
		}
	}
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
		callController(c, im.Nodes[id], message.ControllerHealth, controllerHealthTimeout, &extension.None{},
			func(got *health.Report, _ *extension.Error) {
				r.Controllers[int32(id)] = got
				if len(r.Controllers) == count {
					reply(r, nil)
				}
			})
	}
}
