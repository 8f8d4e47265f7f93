package group

import (
	"fmt"

	"chronik/actors/group/streams"
)

// streamersAwaited describes what a rebalance of a streams group waits for.
func (g *machine) streamersAwaited() (out []string) {
	if g.streams == nil {
		return nil
	}
	if g.streams.StateName() == streams.StateNotReady {
		return []string{"the topology is not ready: topics are missing or misconfigured"}
	}
	for _, id := range g.streams.IDs() {
		if m := g.streams.Members[id]; !m.Reconciled(g.streams.TargetEpoch) {
			out = append(out, fmt.Sprintf("%s: epoch %d of %d, %s", streamerName(m), m.Epoch, g.streams.TargetEpoch, m.State))
		}
	}
	return out
}
