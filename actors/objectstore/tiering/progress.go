package tiering

import (
	"fmt"
	"sync/atomic"
	"time"

	"chronik/actors/ask"
	"chronik/actors/node/background"
	"chronik/actors/node/budget"
)

const (
	reportEvery = time.Second
	// Uploads are behind if the backlog's minimum has risen from one lagWindow to the next. The minimum ignores the
	// jumps when segments close.
	lagWindow = 10 * time.Minute
)

// uploadProgress tracks the uploads since the node last had no backlog.
type uploadProgress struct {
	timer    ask.Handle
	inFlight atomic.Int64 // bytes that running uploads have read
	stored   int64
	done     int64 // never decreases, so that repeated failures show as a stall
	trend    lagTrend
}

// lagTrend detects a growing backlog. The zero value is ready.
type lagTrend struct {
	windowEnd      time.Duration
	lowest, before int64 // in this window and the last
	growing        bool
}

func (t *lagTrend) observe(now time.Duration, lag int64) {
	t.lowest = min(t.lowest, lag)
	if now >= t.windowEnd {
		*t = lagTrend{windowEnd: now + lagWindow, lowest: lag, before: t.lowest, growing: t.before > 0 && t.lowest > t.before}
	}
}

func (u *Uploader) keepReporting() {
	if !u.progress.timer.Pending() {
		u.progress.timer = u.box.After(reportEvery, u.report)
	}
}

// report publishes the upload task until the backlog is gone.
func (u *Uploader) report() {
	p, lag := &u.progress, u.node.Tiered.LagBytes.Load()
	if lag <= 0 {
		p.stored, p.done = 0, 0
		p.trend = lagTrend{}
		u.node.Tasks.End(background.UploadTask)
		return
	}
	p.done = max(p.done, p.stored+p.inFlight.Load())
	p.trend.observe(u.node.Env.Clock.Monotonic(), lag)
	out := background.Progress{Done: p.done, Total: max(p.done, p.stored+lag),
		Detail: fmt.Sprintf("segments to upload: %d", u.node.Tiered.LagSegments.Load())}
	if p.trend.growing {
		out.Behind = "the backlog has grown to " + budget.Size(lag)
	}
	u.node.ReportTask(background.UploadTask, out)
	u.keepReporting()
}
