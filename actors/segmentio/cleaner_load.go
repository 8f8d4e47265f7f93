package segmentio

import (
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/node/background"
	"chronik/actors/node/budget"
)

const (
	measureEvery = time.Second
	// loadWindow is the shortest period over which new work is compared with finished work.
	loadWindow = 30 * time.Second
	// lastingLag is how long compaction may take to catch up with a burst before it counts as behind.
	lastingLag = 3 * time.Minute
	// headroom is how much faster than the producers compaction asks to be.
	headroom = 1.5
	// maxAmplification caps the work per produced byte. A log with more catches up by compacting more at once.
	maxAmplification = 4
)

// measureLoad makes the cleaner update its rate and its task.
type measureLoad struct{}

// compactionLoad describes a period in which the cleaner always had work. Work is bytes read and written.
type compactionLoad struct {
	active bool // a measureLoad is due
	done   int64
	behind string // the result of the last window

	windowFrom time.Duration
	windowDone int64 // done at windowFrom
	arrived    int64 // the work that producers have caused since windowFrom
}

// measure derives the rate that compaction needs from the growth of the logs that wait for it.
func (c *Cleaner) measure(ctx actor.Context) {
	now, load := c.node.Env.Clock.Monotonic(), &c.load
	jobs := slices.DeleteFunc(slices.Concat(c.running, c.queue), func(job *compaction) bool { return job == nil })
	left, need := int64(0), 0.0
	for _, job := range jobs {
		amplification := min(float64(job.size.Work)/float64(max(job.size.Dirty, 1)), maxAmplification)
		if job.size.Dirty > 0 { // otherwise it is a trim, which producers do not cause
			grown := max(c.reader.BytesFrom(job.Job.Group, job.Job.UpTo)-job.tail, job.grown)
			load.arrived += int64(amplification * float64(grown-job.grown))
			job.grown = grown
		}
		need += headroom * amplification * float64(job.grown) / max(now-job.asked, measureEvery).Seconds()
		left += max(job.size.Work-job.worked, 0)
	}
	c.node.Background.Need(background.Compaction, int64(need))
	c.forgetShortages(now)
	if len(jobs)+len(c.short) == 0 {
		load.active = false
		c.node.Tasks.End(background.CompactionTask)
		return
	}
	load.closeWindow(now)
	p := background.Progress{Done: load.done, Total: load.done + left, Behind: load.behind,
		Detail: fmt.Sprintf("partitions: %d compacting, %d waiting", len(jobs)-len(c.queue), len(c.queue)+len(c.short))}
	if len(c.short) > 0 {
		p.Behind = "not enough disk space"
	}
	c.node.ReportTask(background.CompactionTask, p)
	answerLater(ctx, c.node, measureEvery, ctx.Self(), &measureLoad{})
}

// closeWindow decides whether compaction keeps up. A window stays open until as much work is done as has arrived in it.
func (l *compactionLoad) closeWindow(now time.Duration) {
	if now-l.windowFrom < loadWindow {
		return
	}
	seconds, done := int64((now-l.windowFrom)/time.Second), l.done-l.windowDone
	if l.arrived <= done {
		l.windowFrom, l.windowDone = now, l.done
		l.arrived, l.behind = 0, ""
	} else if now-l.windowFrom >= lastingLag {
		l.behind = fmt.Sprintf("it needs %s/s to keep up with producers, and gets %s/s",
			budget.Size(l.arrived/seconds), budget.Size(done/seconds))
	}
}
