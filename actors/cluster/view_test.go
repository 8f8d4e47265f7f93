package cluster

import (
	"math/rand/v2"
	"testing"

	"chronik/wal"
)

// TestByGroup compares the table with a map, and checks that deleted groups leave no page behind.
func TestByGroup(t *testing.T) {
	const groups = 2*pageGroups + 2
	var table byGroup[int]
	model, r := map[wal.GroupID]*int{}, rand.New(rand.NewPCG(1, 1))
	for i := range 2000 {
		changed, to := wal.GroupID(r.IntN(groups)), []*int{nil, &i}[r.IntN(2)]
		model[changed] = to
		table.store(changed, to)
		for g := range wal.GroupID(groups) {
			if got := table.load(g); got != model[g] {
				t.Fatalf("after step %d group %d has %p, not %p", i, g, got, model[g])
			}
		}
	}
	for g := range wal.GroupID(2 * groups) {
		table.store(g, nil)
	}
	for n := range table.pages.Range {
		t.Errorf("page %v is left", n)
	}
}
