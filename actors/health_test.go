package actors_test

import (
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/node/background"
	"chronik/actors/node/health"
)

func TestSilentTaskIsBehindUntilItMovesOrEnds(t *testing.T) {
	s := stage.New(t, 1)
	expect := func(when string, behind bool) {
		t.Helper()
		if r := s.Node.HealthReport(); r.Has(health.TaskBehind, "scrub") != behind || r.Tasks == nil {
			t.Errorf("%s: %+v", when, r)
		}
	}
	for done := range int64(2) {
		s.Node.ReportTask(background.ScrubTask, background.Progress{Done: done, Total: 9})
		expect("after progress", false)
		s.Passed += 10 * time.Minute
		expect("after silence", true)
	}
	s.Node.Tasks.End(background.ScrubTask)
	expect("after the end", false)
}
