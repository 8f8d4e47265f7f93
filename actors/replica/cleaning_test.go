package replica

import (
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/wal/segment"
)

func TestCleaningWaitsForItsLimits(t *testing.T) {
	for name, c := range map[string]struct {
		limits limits
		jobs   int
	}{
		"none":           {jobs: 1},
		"a capture":      {limits: limits{pin: &pin{held: true}}},
		"a released one": {limits: limits{pin: &pin{}}, jobs: 1},
		"a mirror":       {limits: limits{mirrored: true, delay: &compactionDelay{}}},
	} {
		s := newScene(t)
		s.Node.Config = func() *config.Broker { return &config.Broker{CleanerEnabled: true, CleanerBackoff: time.Second} }
		s.write(1)
		s.commit()
		s.flushTo(segment.SegmentInfo{NextOffset: 1, Bytes: 100, Sealed: true})
		s.v.cfg.Compact, s.v.limits = true, c.limits
		new(cleaning).sweepCleaning(s, s.v)
		same(t, name, len(sent[message.CleanSegments](s)), c.jobs)
		new(cleaning).cleaned(s, s.v, &message.SegmentsCleaned{Incarnation: s.v.o.Incarnation, More: true})
		same(t, name+" stops further parts", len(sent[message.StopCleaning](s)) > 0, c.limits.pin.holds())
	}
}
