package raftgroup

import (
	"testing"
	"time"
)

func TestFastCommitsLastOnlyForABacklog(t *testing.T) {
	const step, tolerance, run = 10 * time.Millisecond, 30 * time.Second, 150 * time.Second
	for name, c := range map[string]struct {
		slowEvery   time.Duration // of a full pipeline, while commits are slow
		backlog     bool
		least, most time.Duration // with fast commits
	}{
		"a backlog":   {500 * time.Millisecond, true, run - tolerance - time.Second, run - tolerance},
		"keeping up":  {100 * time.Millisecond, false, 4 * trialFor, 5 * trialFor},
		"rare bursts": {5 * time.Second, true, 0, 0},
	} {
		var f fastCommits
		var fast time.Duration
		for now := time.Minute; now < time.Minute+run; now += step {
			if now < f.until && c.backlog || now%c.slowEvery == 0 {
				f.pipelineFull(now, tolerance)
			}
			if now < f.until {
				fast += step
			}
		}
		if fast < c.least || fast > c.most {
			t.Errorf("%s: commits were fast for %v", name, fast)
		}
	}
}
