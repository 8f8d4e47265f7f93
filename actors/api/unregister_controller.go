package api

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// unregisterController answers UnregisterController 0. Unlike in Apache Kafka, the node must have lost its vote first.
// A dedicated controller then leaves the cluster, and any other node remains a broker.
func unregisterController(c *Call) {
	req := c.Request.(*kmsg.UnregisterControllerRequest)
	want := message.Unregister{Node: kafka.NodeID(req.ControllerID)}
	reply := func(code kerror.Code, text string) {
		if code == kerror.BrokerIDNotRegistered {
			code = kerror.ControllerIDNotRegistered
			text = fmt.Sprintf("Controller ID %d is not currently registered.", want.Node)
		}
		c.Reply(failure{code, nullable(text)}.whole(req))
	}
	// The tool removes the voter just before, possibly through another node.
	barrier := func(to message.ReplyTo) any {
		return &message.MetaCommand{ReplyTo: to, Kind: message.CmdBarrier, Deadline: c.Now().Add(commandPatience)}
	}
	askWithin(c, commandPatience, c.Client.Node.Metadata(), barrier, func(passed *message.MetaCommandReply, ok bool) {
		im := c.Image()
		switch n := im.Nodes[want.Node]; {
		case !ok || !passed.Caught():
			reply(kerror.RequestTimedOut, "the metadata quorum is unavailable")
		case n == nil:
			reply(kerror.BrokerIDNotRegistered, "")
		case n.ControllerOnly:
			c.command(message.CmdUnregister, want, false, commandPatience, &struct{}{}, reply)
		case slices.Contains(im.MetaVoters, n.Replica):
			reply(kerror.InvalidRequest, fmt.Sprintf("node %d is a voter in the metadata quorum; "+
				"remove it first with kafka-metadata-quorum remove-controller", n.ID))
		default:
			reply(kerror.None, "")
		}
	})
}
