package replica

import (
	"math/rand/v2"
	"testing"
	"time"

	"chronik/protocol/kafka"
)

func TestGraceIsNeverEarlyAndBounded(t *testing.T) {
	const period = time.Minute
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var g grace
		var now time.Duration
		var times []time.Duration // of each offset's release
		for range 1000 {
			now += time.Duration(rng.Int64N(int64(period) >> rng.IntN(12)))
			for range rng.IntN(3) {
				times = append(times, now)
			}
			g.note(kafka.Offset(len(times)), now, period)
			end := int(g.end(now, period))
			early := end > 0 && now-times[end-1] < period
			late := end < len(times) && now-times[end] > period+period/graceSteps
			if early || late || len(g.recent) > graceSteps+1 {
				t.Fatalf("seed %d at %v: end %d, early %t, late %t, %d times kept", seed, now, end, early, late, len(g.recent))
			}
		}
	}
}
