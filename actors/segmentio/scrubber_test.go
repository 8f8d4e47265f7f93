package segmentio

import (
	"testing"
	"time"
)

func TestScrubDeadline(t *testing.T) {
	p, segments := newPlay(t)
	const day = 24 * time.Hour
	const elapsed = 4 * day
	for _, c := range []struct {
		rate     int64
		interval time.Duration
		behind   bool
	}{{20e6, day, false}, {4e6, day, true}, {7e6, 35 * day, false}} {
		p.Node.Config().ScrubInterval = c.interval
		s := NewScrubber(p.Node, segments.Reader())().(*Scrubber)
		s.began = p.now - elapsed
		s.progress = scrubProgress{total: 20e12, done: c.rate * int64(elapsed/time.Second)}
		s.publish(p)
		if task := p.Node.Tasks.List(p.now)[0]; (task.Behind != "") != c.behind {
			t.Errorf("%+v: %+v", c, task)
		}
	}
}
