package process

import (
	"runtime"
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

func TestLoanKeepsOneAndAHalfTimesThePeak(t *testing.T) {
	ballast := make([]byte, minProcess) // so that the peak decides, not minProcess
	defer runtime.KeepAlive(ballast)
	const process = 64 << 30
	rest := func() int64 {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return process - int64(stats.Sys)/2*3
	}
	most := rest()
	got := (&tmpfsLoan{process: process, most: process}).Available()
	if least := rest(); got < least || got > most {
		t.Errorf("%d bytes are available, want %d to %d", got, least, most)
	}
}
