package metric

import (
	"testing"
	"time"
)

func TestSamplerIsSparseAndStops(t *testing.T) {
	var s Sampler
	s.Enable(time.Second - 1)
	picked := 0
	for now := time.Duration(0); now < 2*time.Second; now += time.Millisecond {
		if s.Enabled() && s.Pick(now) {
			picked++
		}
	}
	if want := int(time.Second / sampleInterval); picked != want || s.Enabled() {
		t.Fatalf("picked %d, want %d; enabled: %v", picked, want, s.Enabled())
	}
}
