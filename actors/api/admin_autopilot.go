package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func autopilotStatus(c *Call, r *extension.None, reply respond[message.AutopilotStatus]) {
	callManager(c, peerlink.AutopilotStatus, r, reply)
}

func autopilotPartitions(c *Call, r *message.PartitionPageRequest, reply respond[message.PartitionPage]) {
	callManager(c, peerlink.AutopilotPartitions, r, reply)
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
