package autopilot

import (
	"fmt"
	"maps"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// outages maps each unreachable node to its downtime. Every node tracks this, so that a new metadata leader does not
// start over. It counts ticks, and only while there is a metadata leader: its own stall or isolation says nothing about
// others.
type outages map[kafka.NodeID]time.Duration

func (o outages) tick(view *cluster.View) {
	im := view.Image()
	maps.DeleteFunc(o, func(id kafka.NodeID, _ time.Duration) bool {
		return im.Nodes[id] == nil || im.Nodes[id].Maintenance || view.Online(id)
	})
	if l := view.Leader(wal.MetaGroup).Leader; l == kafka.NoNode || !view.Online(l) {
		return
	}
	for id, n := range im.Nodes {
		if d, known := o[id]; known {
			o[id] = d + tickEvery
		} else if !view.Online(id) && !n.Maintenance {
			o[id] = 0
		}
	}
}

// massOutage returns why too many nodes are down to repair anything, or "". Absences that are already explained do
// not count, so any number of nodes may die one after another. Nor do nodes without replicas: maintenance resets
// the Dead flag even of a node that was replaced long ago.
func massOutage(nodes []nodeState, held map[wal.ReplicaID]int, maxPercent int) string {
	down, all := 0, 0
	for _, n := range nodes {
		if n.ControllerOnly {
			continue
		}
		ignoredAbsence := !n.online && (n.Dead || n.Removing || held[n.Replica] == 0)
		if ignoredAbsence {
			continue
		}
		all++
		if !n.online && !n.Maintenance {
			down++
		}
	}
	if down < 2 || down*100 <= all*maxPercent {
		return ""
	}
	return fmt.Sprintf("%d of %d nodes are down at once, more than autopilot.max.down.percent=%d", down, all, maxPercent)
}
