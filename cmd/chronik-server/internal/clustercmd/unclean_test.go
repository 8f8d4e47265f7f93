package clustercmd

import (
	"strings"
	"testing"

	"chronik/actors/autopilot/availability"
	"chronik/actors/node/health/remedy"
)

func TestNextStepOfThePreview(t *testing.T) {
	elect := remedy.ElectAllUnclean.Losing("records")
	for _, c := range []struct {
		reachable []int32
		advice    remedy.Advice
		begins    string
		elects    bool
	}{
		{[]int32{1}, availability.UnexaminedLeaderless(), "First start node 2, start node 3, and", true},
		{[]int32{1, 2, 3}, availability.Restoring(), "Do not elect yet", false},
		{[]int32{1, 2, 3}, remedy.Advise("run %s", elect), "All their nodes are reachable", true},
		{[]int32{1, 2, 3}, remedy.Advice{}, "All their nodes are reachable", true},
	} {
		p := offlinePartition{Replicas: []int32{3, 2, 1}, Reachable: c.reachable}
		got := nextStep([]offlinePartition{p, p}, c.advice, elect)
		if !strings.HasPrefix(got, c.begins) || strings.Contains(got, elect.Line()) != c.elects {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
