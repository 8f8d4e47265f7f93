//go:build e2e

package simtest

import "testing"

func TestIdleGroupStoresItsCommitIndexOnce(t *testing.T) {
	for _, quiesces := range []bool{false, true} {
		w := newWorld(t, 3, first)
		a := w.lead()
		for _, s := range w.sites {
			s.owner.calm = quiesces
		}
		a.send(&propose{"a"})
		w.stabilize()
		for range 8 {
			w.tick(1)
		}
		for _, s := range w.sites {
			if len(s.log) != 1 || s.log[0].Write.HardState.Commit != a.owner.g.Node().Last() {
				t.Errorf("quiesces %v: replica %d writes %+v", quiesces, s.id, s.log)
			}
		}
	}
}
