package process

import (
	"runtime/debug"
	"testing"
)

func TestLoanLowersTheSoftLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	loan := &tmpfsLoan{process: 640 << 20, heap: 500 << 20}
	for _, step := range []struct{ borrowed, limit int64 }{{320, 256}, {640, 128}, {0, 500}} {
		loan.Borrowed(step.borrowed << 20)
		if got := debug.SetMemoryLimit(-1) >> 20; got != step.limit {
			t.Errorf("%+v: the soft limit is %d MiB", step, got)
		}
	}
}
