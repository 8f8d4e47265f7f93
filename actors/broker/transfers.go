package broker

import (
	"maps"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// transfers tracks the leadership transfers in progress, with the tick at which each times out. Their number is limited,
// so that their rate adapts to what the other nodes can handle.
type transfers struct{ until map[wal.GroupID]uint64 }

func (t *transfers) begin(g wal.GroupID, now uint64) {
	if t.until == nil {
		t.until = map[wal.GroupID]uint64{}
	}
	t.until[g] = now + wakingTicks
}

// room returns how many more transfers may begin. It detects completed ones in the View, where the new leader's report
// arrives even if this node's disk is stalled.
func (t *transfers) room(v *cluster.View, now uint64) int {
	maps.DeleteFunc(t.until, func(g wal.GroupID, until uint64) bool {
		leader := v.Leader(g).Leader
		return until <= now || (leader != v.NodeID && leader != kafka.NoNode)
	})
	return maxWaking - len(t.until)
}

// usedFirst puts the metadata log and the partitions that are in use ahead of the idle ones.
func usedFirst(groups []wal.GroupID, inUse func(wal.GroupID) bool) []wal.GroupID {
	var used, idle []wal.GroupID
	for _, g := range groups {
		if g == wal.MetaGroup || inUse(g) {
			used = append(used, g)
		} else {
			idle = append(idle, g)
		}
	}
	return append(used, idle...)
}
