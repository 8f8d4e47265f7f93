package background

import (
	"math"
	"testing"
	"time"
)

func TestTaskEstimates(t *testing.T) {
	const s, stalled = time.Second, "no progress for 10m0s"
	for name, c := range map[string]struct {
		reports   []sample
		total     int64
		now, left time.Duration
		rate      int64
		behind    string
	}{
		"just begun":       {reports: []sample{{0, 0}}, total: 100, rate: Unknown, left: Unknown},
		"steady":           {reports: []sample{{0, 0}, {10 * s, 20}}, total: 100, now: 10 * s, rate: 2, left: 40 * s},
		"resumed":          {reports: []sample{{0, 60}, {10 * s, 80}}, total: 100, now: 10 * s, rate: 2, left: 10 * s},
		"unknown total":    {reports: []sample{{0, 0}, {10 * s, 20}}, total: Unknown, now: 10 * s, rate: 2, left: Unknown},
		"beyond the total": {reports: []sample{{0, 0}, {10 * s, 20}}, total: 10, now: 10 * s, rate: 2},
		"endless":          {reports: []sample{{0, 0}, {s, 1}}, total: math.MaxInt64, now: s, rate: 1, left: maxTimeLeft},
		"slowed down":      {reports: []sample{{0, 0}, {30 * s, 900}, {60 * s, 930}}, total: 1000, now: 60 * s, rate: 1, left: 70 * s},
		"next pass":        {reports: []sample{{0, 90}, {10 * s, 0}, {20 * s, 50}}, total: 100, now: 20 * s, rate: 5, left: 10 * s},
		"paused":           {reports: []sample{{0, 0}, {s, 9000}}, total: 9999, now: 600 * s, left: Unknown},
		"silent":           {reports: []sample{{0, 0}, {s, 9000}}, total: 9999, now: 601 * s, left: Unknown, behind: stalled},
		"same report":      {reports: []sample{{0, 5}, {599 * s, 5}}, total: 100, now: 600 * s, left: Unknown, behind: stalled},
		"moving again":     {reports: []sample{{0, 0}, {700 * s, 700}}, total: 800, now: 700 * s, rate: 1, left: 100 * s},
	} {
		var tasks Tasks
		for _, r := range c.reports {
			tasks.Report(r.at, CopyTask, Progress{Done: r.done, Total: c.total})
		}
		if got := tasks.List(c.now)[0]; got.Rate != c.rate || got.TimeLeft != c.left || got.Behind != c.behind {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestTasksAreListedUntilTheyEnd(t *testing.T) {
	var tasks Tasks
	tasks.End(ScrubTask)
	for _, kind := range []TaskKind{UploadTask, ScrubTask, BackupTask} {
		tasks.Report(0, kind, Progress{Behind: "the owner's reason"})
	}
	tasks.End(ScrubTask)
	got := tasks.List(time.Hour)
	if len(got) != 2 || got[0].Kind != BackupTask || got[1].Kind != UploadTask || got[0].Behind != "the owner's reason" {
		t.Errorf("%+v", got)
	}
}

func TestReusedBytesHaveNoRate(t *testing.T) {
	var tasks Tasks
	tasks.Report(0, BackupTask, Progress{Total: 2000})
	tasks.Report(time.Second, BackupTask, Progress{Done: 1000, Reused: 990, Total: 2000})
	if got := tasks.List(time.Second)[0]; got.Rate != 10 || got.TimeLeft != 100*time.Second {
		t.Errorf("%+v", got)
	}
}
