package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func autopilotStatus(c *Call, _ *extension.None, reply respond[message.AutopilotStatus]) {
	askAutopilot(c, nil, reply, func(d *message.DescribeAutopilotReply) *message.AutopilotStatus { return d.Status })
}

func autopilotPartitions(c *Call, r *message.PartitionPageRequest, reply respond[message.PartitionPage]) {
	askAutopilot(c, r, reply, func(d *message.DescribeAutopilotReply) *message.PartitionPage { return d.Page })
}

func askAutopilot[T any](c *Call, page *message.PartitionPageRequest, reply respond[T], part func(*message.DescribeAutopilotReply) *T) {
	if n := leadingController(c); n != nil {
		callController(c, n, message.ControllerAutopilot, Patience, page, reply)
		return
	}
	ask := func(to message.ReplyTo) any { return &message.DescribeAutopilot{ReplyTo: to, Page: page} }
	c.Ask(c.Client.Node.Autopilot, ask, func(answer any) {
		switch got, ok := answer.(*message.DescribeAutopilotReply); {
		case !ok:
			reply(nil, extension.Errorf(kerror.RequestTimedOut, "the autopilot is busy; try again"))
		case part(got) == nil:
			reply(nil, extension.Errorf(kerror.NotController, "this node is not the metadata leader"))
		default:
			reply(part(got), nil)
		}
	})
}

func pinPartitions(c *Call, r *message.Pin, reply respond[message.PinResult]) {
	if err := c.Image().Require(cluster.Level4, "pinning partitions"); err != nil {
		reply(nil, extension.ErrorFor(kerror.UnsupportedVersion, err.Error()))
		return
	}
	var result message.PinResult
	c.propose(message.CmdPin, r, false, commandPatience, &result, func(code kerror.Code, text string) {
		reply(&result, extension.ErrorFor(code, text))
	})
}

func removeNodes(c *Call, r *admincall.RemoveNodesRequest, reply respond[extension.None]) {
	done := func(code kerror.Code, text string) { reply(&extension.None{}, extension.ErrorFor(code, text)) }
	if err := c.Image().Require(cluster.Level4, "removal as cluster state"); err != nil {
		done(kerror.UnsupportedVersion, err.Error())
		return
	}
	change := message.SetNodeState{Removing: new(!r.Cancel), Force: r.Force, Parallel: r.Parallel}
	for _, id := range r.Nodes {
		change.Nodes = append(change.Nodes, kafka.NodeID(id))
	}
	c.propose(message.CmdSetNodeState, change, false, commandPatience, &struct{}{}, done)
}
