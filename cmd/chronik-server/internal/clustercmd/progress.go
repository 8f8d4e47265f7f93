package clustercmd

import (
	"fmt"
	"time"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/internal/term"
)

// progress tracks how much of a plan is done. Partitions are weighted with the bytes to copy, so that their different sizes
// do not distort the estimate of the time left.
type progress struct {
	total, done        int
	weight, doneWeight float64
	began              time.Time
}

func newProgress(plan []placement.Change, sizes func(placement.PartitionID) int64, now time.Time) *progress {
	p := &progress{total: len(plan), began: now}
	for i := range plan {
		p.weight += weigh(&plan[i], sizes)
	}
	return p
}

// weigh returns the weight of a change: the bytes to copy, plus a fixed overhead per change and per new replica.
func weigh(c *placement.Change, sizes func(placement.PartitionID) int64) float64 {
	return float64(1<<20) + float64(len(c.Adding()))*float64(sizes(c.PartitionID)+1<<20)
}

func (p *progress) finished(weight float64) {
	p.done++
	p.doneWeight += weight
}

// left returns an estimate of the time left, 0 if there is none yet.
func (p *progress) left(now time.Time) time.Duration {
	if p.doneWeight == 0 {
		return 0
	}
	return time.Duration(float64(now.Sub(p.began)) * (p.weight - p.doneWeight) / p.doneWeight)
}

// text describes the state and what the plan is waiting for.
func (p *progress) text(now time.Time, waiting string) string {
	text := fmt.Sprintf("%d of %s", p.done, term.Plural(p.total, "partition"))
	if left := p.left(now); left > 0 {
		text += ", about " + term.Roughly(left) + " left"
	}
	if waiting != "" {
		text += "; " + waiting
	}
	return text
}

// summary returns the final line.
func (p *progress) summary(now time.Time) string {
	text := fmt.Sprintf("%d of %s done", p.done, term.Plural(p.total, "partition"))
	if p.done == p.total {
		text += " in " + term.Roughly(now.Sub(p.began))
	}
	return text
}
