package clustercmd

import (
	"slices"
	"strings"
	"testing"

	"chronik/actors/message"
)

func TestRepeatedRemovalSkipsFinishedNodes(t *testing.T) {
	a := &message.AutopilotStatus{Nodes: []message.NodeStatus{{ID: 1}, {ID: 5, Removing: true}}}
	for _, c := range []struct{ ids, want []int32 }{{[]int32{4, 5}, []int32{5}}, {[]int32{1, 4, 5}, nil}, {[]int32{3, 4}, nil}} {
		if got := stillRemoving(a, c.ids); !slices.Equal(got, c.want) {
			t.Errorf("%v: %v, want %v", c.ids, got, c.want)
		}
	}
}

func TestBlockedRemovalOfDeadNodeIsExplained(t *testing.T) {
	a := &message.AutopilotStatus{Blocked: []message.BlockedMoves{{Kind: "heal", Node: 3, Reason: "no leader"},
		{Kind: "heal", Node: 4, Reason: "no room"}}}
	if got := drainText(a, []int32{4}, 1); !strings.Contains(got, "no room") {
		t.Error(got)
	}
}
