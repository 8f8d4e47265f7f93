package broker

import (
	"testing"
	"time"

	"chronik/protocol/kafka"
)

func TestTakenNeedsASeriesFromOneMember(t *testing.T) {
	type report struct {
		from   kafka.NodeID
		second uint64
	}
	for name, c := range map[string]struct {
		reports []report
		want    bool
	}{
		"a running node":        {[]report{{2, 0}, {3, 0}, {2, 1}, {2, 2}, {2, 3}}, true},
		"members notice late":   {[]report{{2, 0}, {3, 1}, {4, 2}, {5, 4}}, false},
		"a paused member":       {[]report{{2, 0}, {2, 1}, {2, 5}}, false},
		"a burst":               {[]report{{2, 0}, {2, 0}, {2, 1}, {2, 1}}, false},
		"two separate restarts": {[]report{{2, 0}, {2, 1}, {2, 20}, {2, 21}}, false},
	} {
		r, got := takenReports{}, false
		for _, x := range c.reports {
			got = r.add(x.from, x.second*uint64(time.Second/tickEvery))
		}
		if got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
