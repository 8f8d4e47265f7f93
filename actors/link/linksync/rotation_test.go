package linksync

import (
	"fmt"
	"testing"
)

func TestQuietGroupsTakeTurns(t *testing.T) {
	const turns = 3
	s := &offsetSync{groups: map[string]*groupState{"assigned": {digest: 1, activeUntil: quietAfter}, "failed": {}}}
	all := []groupOffsets{{Group: "running", running: true}, {Group: "assigned"}, {Group: "failed"}}
	for i := range turns*quietPerPass - len(all) {
		all = append(all, groupOffsets{Group: fmt.Sprint(i)})
	}
	reads := map[string]int{}
	for s.passes = 0; s.passes <= turns+1; s.passes++ {
		due, _ := s.dueGroups(all, s.passes > turns, 1)
		for _, g := range due {
			reads[g.Group]++
		}
	}
	for i, g := range all {
		want := 3 // in the first pass, in its turn, and in the final pass
		if i < 3 {
			want = turns + 2
		}
		if reads[g.Group] != want {
			t.Fatalf("group %s is read %d times, want %d", g.Group, reads[g.Group], want)
		}
	}
}
