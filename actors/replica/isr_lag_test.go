package replica

import (
	"testing"
	"time"
)

func TestInSyncOnceTheLagIsSteady(t *testing.T) {
	for name, lags := range map[string][]time.Duration{ // in ms; it joins with the last
		"always a little behind":    {300, 300, 300},
		"shrinking backlog":         {20_000, 9000, 4000, 2000, 900, 100, 100, 100},
		"marks from before a crash": {100, 4000, 2000, 0, 0},
		"steady, but far behind":    {8000, 8000, 8000, 8000, 0, 0, 0},
	} {
		var o seen
		for i, lag := range lags {
			o.reached(lag * time.Millisecond)
			if o.joined != (i == len(lags)-1) {
				t.Errorf("%s: joined is %t after mark %d", name, o.joined, i)
			}
		}
	}
}
