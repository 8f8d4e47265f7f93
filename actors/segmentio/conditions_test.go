package segmentio

import (
	"strings"
	"testing"

	"chronik/actors/node/health"
	"chronik/wal/segment"
)

func TestConditionsFollowStatus(t *testing.T) {
	var all health.Conditions
	var c conditions
	all.Raise(health.ReclaimBlocked, health.Condition{Subject: "of a replica"})
	all.Raise(health.ReserveMissing, health.Condition{Subject: "of the log"})
	check := func(st segment.Status, want [3]int) {
		t.Helper()
		c.report(&all, "data", st)
		for i, k := range []health.Kind{health.ReclaimBlocked, health.ReserveMissing, health.ErasureOverdue} {
			if got := all.Of(k); len(got) != want[i] {
				t.Errorf("%s: %v, want %d", k.Info().Name, got, want[i])
			}
		}
	}
	check(segment.Status{Unknown: []string{"2"}, Stuck: []string{"1.data"}, ReserveShort: 1, ErasureStalled: true}, [3]int{3, 2, 1})
	check(segment.Status{}, [3]int{1, 1, 0})
}

func TestAdviceNamesTheDataDirectory(t *testing.T) {
	var all health.Conditions
	new(conditions).report(&all, "/my data", segment.Status{Unknown: []string{"segments/1"}})
	if advice := all.Of(health.ReclaimBlocked)[0].Advice; !strings.Contains(advice, "repair '/my data'`") {
		t.Error(advice)
	}
}
