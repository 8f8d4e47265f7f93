package actortest

import (
	"encoding/json"
	"slices"
	"time"

	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// setMaintenance sends the command through a node, if that runs. It may get lost.
func (n *Node) setMaintenance(of *Node, on bool) {
	if n.Handle == nil {
		return
	}
	body, err := json.Marshal(message.SetNodeState{Nodes: []kafka.NodeID{kafka.NodeID(of.ID)}, Maintenance: &on})
	if err != nil {
		panic("BUG: " + err.Error())
	}
	node := n.Handle.Node
	node.Runtime.System.Root.Send(node.Metadata(), &message.MetaCommand{Kind: message.CmdSetNodeState, Body: body,
		Deadline: node.Env.Clock.Now().Add(time.Second)})
}

// toggleMaintenance turns the maintenance of random nodes on and off until the faults stop.
func (f *Faults) toggleMaintenance() {
	f.c.After(f.between(100*time.Millisecond, 2*time.Second), func() {
		if !f.off {
			via, of, on := f.node(), f.node(), f.c.Rand.IntN(3) > 0
			// Maintenance would restart a dead node's timeout, and the next death would count as a mass outage.
			via.setMaintenance(of, on && !of.dead)
			f.toggleMaintenance()
		}
	})
}

// releaseDead ends the maintenance of dead nodes, which would otherwise be awaited. The others stay in it, so healing
// must cope with that.
func (f *Faults) releaseDead() {
	via := f.node()
	if via.View() == nil {
		return
	}
	i := slices.IndexFunc(f.c.Nodes, func(n *Node) bool {
		row := via.View().Image().Nodes[kafka.NodeID(n.ID)]
		return n.dead && row != nil && row.Maintenance
	})
	if i >= 0 {
		via.setMaintenance(f.c.Nodes[i], false)
	}
}
