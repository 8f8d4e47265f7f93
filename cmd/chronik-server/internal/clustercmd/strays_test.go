package clustercmd

import (
	"slices"
	"testing"

	"chronik/actors/api/admincall"
)

func TestDownBrokers(t *testing.T) {
	nodes := map[int32]admincall.NodeState{1: {Down: true, Controller: true}, 4: {}, 5: {Down: true}, 6: {Down: true}}
	if got := downBrokers(admincall.NodeStatesResponse{Nodes: nodes}); !slices.Equal(got, []int32{5, 6}) {
		t.Errorf("got %v", got)
	}
}
