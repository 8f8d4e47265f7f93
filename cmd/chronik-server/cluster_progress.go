package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"chronik/cmd/chronik-server/internal/term"
)

// plainEvery is the interval between progress lines if the output is not a terminal.
const plainEvery = 5 * time.Second

// progress prints how much of a plan is done: as one line that is redrawn on a terminal, otherwise as a
// line from time to time. Partitions are weighted with the bytes to copy, so that their different sizes
// do not distort the estimate of the time left.
type progress struct {
	out          io.Writer
	term         bool
	total, done  int
	weight, past float64
	began, last  time.Time
}

func newProgress(out io.Writer, term bool, plan []change, sizes func(partitionID) int64, now time.Time) *progress {
	p := &progress{out: out, term: term, total: len(plan), began: now, last: now}
	for i := range plan {
		p.weight += weigh(&plan[i], sizes)
	}
	return p
}

// weigh returns the weight of a change: the bytes to copy, and something for the change itself.
func weigh(c *change, sizes func(partitionID) int64) float64 {
	return float64(1<<20) + float64(len(c.Adding()))*float64(sizes(c.partitionID)+1<<20)
}

func (p *progress) finished(weight float64) {
	p.done++
	p.past += weight
}

// left returns an estimate of the time left, 0 if there is none yet.
func (p *progress) left(now time.Time) time.Duration {
	if p.past == 0 {
		return 0
	}
	return time.Duration(float64(now.Sub(p.began)) * (p.weight - p.past) / p.past)
}

// show prints the state and what the plan is waiting for.
func (p *progress) show(now time.Time, waiting string) {
	if !p.term && now.Sub(p.last) < plainEvery {
		return
	}
	p.last = now
	text := fmt.Sprintf("%d of %s", p.done, term.Plural(p.total, "partition"))
	if left := p.left(now); left > 0 {
		text += ", about " + term.Roughly(left) + " left"
	}
	if waiting != "" {
		text += "; " + waiting
	}
	if p.term {
		const width = 24
		full := width * p.done / max(p.total, 1)
		fmt.Fprintf(p.out, "\r\033[K[%s%s] %s", strings.Repeat("#", full), strings.Repeat(".", width-full), text)
		return
	}
	fmt.Fprintln(p.out, text)
}

// end replaces the progress line by a final one.
func (p *progress) end(now time.Time) {
	if p.term {
		fmt.Fprint(p.out, "\r\033[K")
	}
	if p.done == p.total {
		fmt.Fprintf(p.out, "%d of %s done in %s\n", p.done, term.Plural(p.total, "partition"), term.Roughly(now.Sub(p.began)))
	} else {
		fmt.Fprintf(p.out, "%d of %s done\n", p.done, term.Plural(p.total, "partition"))
	}
}
