package clustercmd

import (
	"testing"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/admin"
)

func TestLosingRacks(t *testing.T) {
	v := &admin.View{}
	for i, rack := range "abca" {
		v.Nodes = append(v.Nodes, &admin.NodeView{ID: int32(i + 1), Rack: string(rack)})
	}
	for want, to := range [][]int32{{4, 2, 3}, {1, 2, 4}} {
		if got := losingRacks(v, []placement.Change{{From: []int32{1, 2, 3}, To: to}}); got != want {
			t.Errorf("to %v: %d, want %d", to, got, want)
		}
	}
}
