package actortest

import (
	"encoding/json"
	"slices"
	"time"

	"chronik/actors/autopilot/availability"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
)

// setMaintenance proposes, through n if it is running, to change a node's maintenance mode. The command may get lost.
func (n *Node) setMaintenance(of *Node, on bool) {
	if n.Handle == nil || n.Handle.Node.Metadata() == nil {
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
			via := f.node()
			of := f.node()
			on := f.c.Rand.IntN(3) > 0
			via.setMaintenance(of, on)
			f.toggleMaintenance()
		}
	})
}

// releaseDead takes a dead node out of maintenance if the doctor advises it. Other nodes stay in maintenance, and the
// autopilot must restore redundancy regardless.
func (f *Faults) releaseDead() {
	via := f.node()
	if via.View() == nil {
		return
	}
	outage := availability.Examine(via.View())
	i := slices.IndexFunc(f.c.Nodes, func(n *Node) bool {
		_, advised := remedy.Find(outage.Nodes[kafka.NodeID(n.ID)].Remedies, remedy.EndMaintenance)
		return n.dead && advised
	})
	if i >= 0 {
		via.setMaintenance(f.c.Nodes[i], false)
	}
}
