package tiering

import (
	"errors"
	"strings"
	"testing"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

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
