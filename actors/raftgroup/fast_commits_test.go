package raftgroup

import (
	"testing"
	"time"
)

// TestFastCommitsLastOnlyForABacklog has one producer write to two partitions, beginning at different times.
func TestFastCommitsLastOnlyForABacklog(t *testing.T) {
	const step, begin, run = 10 * time.Millisecond, time.Minute, 10 * time.Minute
	schedule := TrialSchedule{After: 20 * time.Second, Every: 30 * time.Second}
	for name, c := range map[string]struct {
		slowEvery, fastEvery time.Duration // of a full pipeline, by the speed of commits
		backlogFor           time.Duration // it fills the pipeline at every step if commits are fast
		least, most          time.Duration // with fast commits
	}{
		"a lasting backlog": {500 * time.Millisecond, time.Hour, run, run - 31*time.Second, run - 30*time.Second},
		"a backlog, then a stall now and then": {500 * time.Millisecond, 7 * time.Second, time.Minute, backlogFor,
			backlogFor + 40*time.Second},
		"keeping up":  {50 * time.Millisecond, time.Hour, 0, 19 * trialFor, 20 * trialFor},
		"rare bursts": {5 * time.Second, time.Hour, run, 0, 0},
	} {
		var first, second fastCommits
		var fast time.Duration
		for now := begin; now < begin+run; now += step {
			every := c.slowEvery
			if first.active(now) && second.active(now) {
				every = c.fastEvery
				if now < begin+c.backlogFor {
					every = step
				}
			}
			if first.active(now) {
				fast += step
			}
			if now%every != 0 {
				continue
			}
			first.pipelineFull(now, schedule)
			if now > begin+3*time.Second {
				second.pipelineFull(now, schedule)
			}
		}
		if fast < c.least || fast > c.most {
			t.Errorf("%s: commits were fast for %v", name, fast)
		}
	}
}
