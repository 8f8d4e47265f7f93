//go:build e2e

package admin

import (
	"testing"

	"chronik/actors/api/admincall"
)

func TestStake(t *testing.T) {
	name := TopicPartition{"t", 0}
	offsets := groupOffsets{"ahead": {name: {offset: 30}}, "behind": {name: {offset: 7}}, "other": {{"t", 1}: {offset: 99}}}
	longer, later := admincall.Survivor{Term: 1, Index: 40, End: 35}, admincall.Survivor{Term: 2, Index: 25, Start: 5, End: 20}
	for _, c := range []struct {
		survivors  []admincall.Survivor
		kept, lost string
	}{
		{nil, "0", "at least 30, from offset 0"},
		{[]admincall.Survivor{longer}, "35", "any from offset 35"},
		{[]admincall.Survivor{longer, later}, "15", "at least 10, from offset 20"},
	} {
		if s := stakeOf(name, c.survivors, offsets); s.Kept() != c.kept || s.Lost() != c.lost {
			t.Errorf("%+v: keeps %s and gives up %s", c.survivors, s.Kept(), s.Lost())
		}
	}
}
