package tiering

import (
	"errors"
	"strings"
	"testing"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

func TestIntervalFollowsListing(t *testing.T) {
	const every = 10 * time.Minute
	f := newFixture(t)
	if err := errors.Join(f.run(0), f.run(0)); err != nil || f.presence.total != 2 {
		t.Fatalf("listed %d objects; %v", f.presence.total, err)
	}
	for listed, want := range map[int]time.Duration{0: every, 200_000: every, 1_200_000: time.Hour, 1e9: 4 * time.Hour} {
		f.presence.total, f.truncated = listed, false
		if got := f.stretch(every); got != want {
			t.Errorf("%d objects: %v, want %v", listed, got, want)
		}
		f.truncated = true
		if got := f.stretch(every); got != every {
			t.Errorf("%d objects and a backlog: %v", listed, got)
		}
	}
}

func TestLongPointHoldsUpSweep(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	if err := restorepoint.Mark(ctx, &f.store, restorepoint.NewID(time.Unix(1e9, 0), 1)); err != nil {
		t.Fatal(err)
	}
	if err := restorepoint.CheckIdle(ctx, f.objects); !errors.Is(err, restorepoint.ErrUnderWay) {
		t.Errorf("with a marker: %v", err)
	}
	if _, advice := objectstore.SplitAdvice(errHeldUp, ""); !strings.HasPrefix(advice, "wait") {
		t.Errorf("advice: %v", advice)
	}
}
