package backup

import (
	"fmt"
	"sync/atomic"
	"time"

	"chronik/actors/node/background"
)

// minOverrun keeps very short intervals from marking every task as behind.
const minOverrun = 10 * time.Minute

// meter passes a job's progress in bytes to the actor.
type meter struct{ done, reused, total atomic.Int64 }

func (m *meter) reuse(bytes int64) {
	m.reused.Add(bytes)
	m.done.Add(bytes)
}

func (m *meter) set(done, total int64) {
	m.done.Store(done)
	m.total.Store(total)
}

// progressOf adds up meters. The total is unknown until each has one.
func progressOf(meters ...*meter) (p background.Progress) {
	known := true
	for _, m := range meters {
		total := m.total.Load()
		known = known && total > 0
		p.Done += min(m.done.Load(), total)
		p.Reused += m.reused.Load()
		p.Total += total
	}
	if !known {
		p.Total = background.Unknown
	}
	return p
}

// overrun returns why work that is due at an interval is behind, or "".
func overrun(elapsed, interval time.Duration, setting string) string {
	if interval == 0 || elapsed <= max(interval, minOverrun) {
		return ""
	}
	return fmt.Sprintf("running for %v, longer than %s (%v)", elapsed.Truncate(time.Minute), setting, interval)
}

// report publishes the progress of the node's upload.
func (w *worker) report() {
	s := w.current
	if s == nil || s.progress == nil || s.outcome != nil {
		w.node.Tasks.End(background.BackupTask)
		return
	}
	p := progressOf(&s.progress.bytes)
	p.Detail = fmt.Sprintf("restore point %s: %d of %d partitions stored", s.point, s.progress.done.Load(), len(s.progress.parts))
	p.Behind = overrun(w.now()-s.began, w.node.Config().Backup.Interval, "backup.interval.ms")
	w.node.ReportTask(background.BackupTask, p)
}

// reportVerifications publishes the progress of scheduled and manual verifications together.
func (c *coordinatorState) reportVerifications() {
	var meters []*meter
	for _, t := range c.tasks.all {
		if t.verifies && !t.Finished {
			meters = append(meters, &t.meter)
		}
	}
	v := &c.verifier
	detail, behind := "requested by an operator", ""
	if v.cancel != nil || len(v.queue) > 0 {
		meters = append(meters, &v.bytes)
		detail = "restore point " + v.current
	}
	if len(v.queue) > 0 {
		behind = overrun(c.now()-v.last, c.node.Config().Backup.VerifyInterval, "backup.verify.interval.ms")
	}
	if len(meters) == 0 {
		c.node.Tasks.End(background.VerificationTask)
		return
	}
	p := progressOf(meters...)
	p.Detail, p.Behind = detail, behind
	c.node.ReportTask(background.VerificationTask, p)
}
