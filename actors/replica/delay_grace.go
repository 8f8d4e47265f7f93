package replica

import (
	"slices"
	"time"

	"chronik/protocol/kafka"
)

// graceSteps is how many release times are kept for one grace period.
const graceSteps = 16

// grace protects released records from retention for a period, so that consumers have time to read them. It is not
// persisted: after a restart, all released records count as just released.
type grace struct {
	over   kafka.Offset // the grace period has ended for records below this offset
	recent []released   // oldest first
	used   bool         // the log has had a delay
}

// released records that all records below an offset were readable at a monotonic time.
type released struct {
	below kafka.Offset
	at    time.Duration
}

// note records that all offsets below hold are released as of now, and forgets the releases whose grace period has ended.
func (g *grace) note(hold kafka.Offset, now, period time.Duration) {
	g.used = g.used || hold < noHold
	g.over = min(g.end(now, period), hold)
	g.recent = slices.DeleteFunc(g.recent, func(r released) bool { return r.below <= g.over || r.below > hold })
	n, step := len(g.recent), max(period/graceSteps, 1)
	switch {
	case hold == g.over, n > 0 && g.recent[n-1].below == hold:
	case n > 0 && g.recent[n-1].at/step == now/step:
		g.recent[n-1] = released{hold, now}
	default:
		g.recent = append(g.recent, released{hold, now})
	}
}

// lasts reports whether the log has a delay, or had one less than a period ago.
func (g *grace) lasts() bool { return g.used && g.over < noHold }

// end returns the offset below which all records were released at least a period ago.
func (g *grace) end(now, period time.Duration) kafka.Offset {
	end := g.over
	for _, r := range g.recent {
		if now-r.at >= period {
			end = r.below
		}
	}
	return end
}
