package mirror

import (
	"testing"
	"time"

	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// A first copy passes the end that the source had at its start long before it catches up.
func TestFirstCopyIsNeverOverdue(t *testing.T) {
	began := time.Unix(1000, 0)
	g := tombstoneGuard{compacted: true, retentionMs: 1000}
	if g.toStore(began) != 0 || g.overdue(began.Add(time.Hour), began) {
		t.Errorf("during the first copy: %+v", g)
	}
	g.reachedEnd = true
	if g.toStore(began) == 0 || !g.overdue(began.Add(time.Hour), began) {
		t.Errorf("after it: %+v", g)
	}
}

// A log from below feature level 5 says nothing about its keys.
func TestUnknownKeysAreDoubted(t *testing.T) {
	for name, c := range map[string]struct {
		at   message.MirrorPosition
		want kafka.Offset
	}{
		"copied":               {message.MirrorPosition{Next: 9, LastEnd: 9}, 9},
		"empty":                {message.MirrorPosition{Start: 9, Next: 9}, kafka.NoOffset},
		"a former primary":     {message.MirrorPosition{Next: 9, Fenced: 2}, kafka.NoOffset},
		"that has copied more": {message.MirrorPosition{Next: 9, LastEnd: 9, Fenced: 2}, 9},
	} {
		if got := new(keyDoubt).end(&c.at); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestOnlyAShortLagIsFresh(t *testing.T) {
	complete := time.Unix(1000, 0)
	for _, c := range []struct {
		retention, lag time.Duration
		want           bool
	}{{time.Hour, time.Second, true}, {time.Hour, time.Minute, false}, {time.Second, time.Second, false}} {
		g := tombstoneGuard{compacted: true, retentionMs: c.retention.Milliseconds()}
		if g.fresh(complete.Add(c.lag), complete) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
