package remoteio

import (
	"math"
	"testing"
	"time"

	"chronik/protocol/config"
)

func TestThrottleChargesReadsAboveItsBurst(t *testing.T) {
	c := &config.RemoteFetch{Rate: 100, Window: config.QuotaWindow{Count: 3, Size: time.Second}}
	var limit throttle
	for _, start := range []time.Duration{0, time.Hour} {
		limit.charge(c, start, 1200) // 200 are saved up
		if !limit.exceeded(c, start+9*time.Second) || limit.exceeded(c, start+10*time.Second) {
			t.Errorf("a debt of 1000 bytes at %v does not last 10 seconds", start)
		}
	}
	c.Rate = math.MaxInt64
	limit.charge(c, time.Hour, 1<<30)
	if limit.exceeded(c, time.Hour) {
		t.Error("throttled without a limit")
	}
}
