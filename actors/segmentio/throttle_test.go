package segmentio

import (
	"maps"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
)

// TestThrottleIsRaised: a copy with a throttle of almost nothing, or of nothing, continues soon after the
// operator has raised it.
func TestThrottleIsRaised(t *testing.T) {
	for _, low := range []int64{1000, 0} {
		p, segments := newPlay(t)
		cfg := *config.Default()
		cfg.FollowerThrottle = low
		p.Node.Config = func() *config.Broker { return &cfg }
		w := NewWriter(p.Node, segments)().(*Writer)
		for i := range int64(2) { // the first burst passes without a pause
			b := batch.Build(batch.Params{}, []batch.Record{{Value: make([]byte, background.Burst-1000)}})
			batch.Stamp(b, kafka.Offset(i), 1)
			p.Hand(w, &message.WriteSegment{Owner: actor.NewPID("here", "replica"), Throttled: true, Append: segment.SegmentAppend{Group: 3, Name: "t-1", Hold: true, NextOffset: i,
				Entries: []segment.SegmentEntry{{Entry: wal.Entry{Index: wal.Index(i + 1), Term: 1, Data: b}, BaseOffset: i, LastOffset: i}}}})
			p.Hand(w, flushMessage)
		}
		if p.rest() == 0 || p.rest() > time.Second {
			t.Fatalf("at %d bytes a second it rests for %v, whatever the throttle is then", low, p.rest())
		}
		p.Mail = nil
		o := &owing{to: actor.NewPID("here", "replica"), out: &message.SegmentWritten{}}
		if p.tell(w, o); stage.Sent[message.SegmentWritten](p.Stage) != nil || p.rest() != time.Second {
			t.Errorf("at %d bytes a second 8 MiB are paid for", low)
		}
		cfg.FollowerThrottle = 100 << 20
		if p.tell(w, o); p.rest() > 100*time.Millisecond {
			t.Errorf("with another throttle it rests for %v", p.rest())
		}
	}
}

// TestRatesAreRaised: background reading at a rate of almost nothing continues soon after the rate is
// raised.
func TestRatesAreRaised(t *testing.T) {
	p, _ := newPlay(t)
	cfg := *config.Default()
	cfg.CleanerRate, cfg.ScrubRate = 1, 1
	cfg.ScrubRateSet = true
	p.Node.Config = func() *config.Broker { return &cfg }
	c := newCompactor(p.Node, stoppedReader(t, p.Node.Env.FS), nil)
	s := NewScrubber(p.Node, stoppedReader(t, p.Node.Env.FS))().(*Scrubber)
	p.Hand(s, &actor.Started{})
	p.now += scrubAfter
	p.Hand(c, &message.CleanSegments{Job: segment.CleanJob{Group: 2, UpTo: 256, SegmentBytes: 4 << 20, KeyBuffer: 1 << 20}})
	work := map[string]func(){"compaction": func() { p.tell(c, &cleanOn{}) }, "scrubbing": func() { p.tell(s, &scrubOn{}) }}
	read := func() map[string]uint64 {
		return map[string]uint64{"compaction": c.bytes.Get(), "scrubbing": s.bytes.Get()}
	}
	for what, on := range work {
		for range 100 { // scrubbing has a burst that passes without a pause
			if on(); p.rest() > lookAgain {
				t.Fatalf("%s rests for %v, whatever the rate is then", what, p.rest())
			}
		}
	}
	slow := read()
	for _, on := range work {
		on()
	}
	if got := read(); !maps.Equal(got, slow) {
		t.Errorf("at a byte a second they went on from %v to %v", slow, got)
	}
	cfg.CleanerRate, cfg.ScrubRate = 100<<20, 100<<20
	for what, on := range work {
		for range 3 {
			on()
		}
		if read()[what] == slow[what] {
			t.Errorf("%s does not go on at another rate", what)
		}
	}
}
