package linksync

import (
	"fmt"
	"testing"

	"chronik/protocol/kerror"
)

func TestQuietGroupsTakeTurns(t *testing.T) {
	const turns = 3
	s := &offsetSync{groups: map[string]*groupState{"assigned": {digest: 1, activeUntil: quietAfter}, "failed": {}}}
	all := []groupOffsets{{Group: "running", running: true}, {Group: "assigned"}, {Group: "failed"}}
	for i := range turns*quietPerPass - len(all) {
		all = append(all, groupOffsets{Group: fmt.Sprint(i)})
	}
	reads := map[string]int{}
	for pass := range turns + 2 {
		s.rotation.passes = pass
		due, _ := s.dueGroups(all, pass == 0 || pass > turns, 1)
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

func TestIncompleteGroupsStayDue(t *testing.T) {
	for name, read := range map[string]*offset{"unanswered": nil, "capped": {Topic: "t", Offset: 9},
		"unknown end": {Topic: "t", Partition: 1}, "unstable": {Topic: "t", code: kerror.UnstableOffsetCommit},
		"complete": {Topic: "t", Offset: 5}} {
		p := &offsetPass{offsetSync: &offsetSync{groups: map[string]*groupState{name: {digest: 1}}}, ends: Ends{"t": {5}}}
		all := make([]groupOffsets, 2*quietPerPass)
		all[0].Group = name
		p.rotation.begin(all[:1])
		if read != nil {
			p.clampOffsets(groupOffsets{Group: name, Offsets: []offset{*read}})
		}
		skipped := 0
		for p.rotation.passes = range 2 {
			_, copied := p.dueGroups(all, false, 1)
			skipped += copied
		}
		if (skipped > 0) != (name == "complete") {
			t.Errorf("%s: skipped %d times", name, skipped)
		}
	}
}
