package segmentio

import (
	"testing"
	"time"
)

func TestScrubDeadline(t *testing.T) {
	p, segments := newPlay(t)
	const elapsed = 4 * 24 * time.Hour
	for _, c := range []struct {
		rate                int64
		intervalSet, behind bool
	}{{20e6, false, false}, {20e6, true, true}, {4e6, false, true}} {
		p.Node.Config().ScrubIntervalSet = c.intervalSet
		s := NewScrubber(p.Node, segments.Reader())().(*Scrubber)
		s.began = p.now - elapsed
		s.progress = scrubProgress{total: 20e12, done: c.rate * int64(elapsed/time.Second)}
		s.publish(p)
		if task := p.Node.Tasks.List(p.now)[0]; (task.Behind != "") != c.behind {
			t.Errorf("%+v: %+v", c, task)
		}
	}
}
