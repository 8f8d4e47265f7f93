package segmentio

import (
	"fmt"
	"slices"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/wal/segment"
)

const reserveSubject = "segments/reserve"

// conditions tracks the health conditions raised by the segment writer's background work. Other actors raise some of the
// same kinds.
type conditions struct{ blocked []health.Condition }

// report raises and clears health conditions to match st.
func (c *conditions) report(all *health.Conditions, dataDir string, st segment.Status) {
	var blocked, overdue []health.Condition
	for _, dir := range st.Unknown {
		blocked = append(blocked, health.Condition{Subject: dir,
			Problem: "the manifest in " + dir + " is corrupt or missing; log files with its records are kept",
		}.Advise("start the partition's other replicas, which repair it; if there are none, stop the node and run %s",
			remedy.PreviewRepair.With(dataDir)))
	}
	for _, file := range st.Stuck {
		blocked = append(blocked, health.Condition{Subject: file,
			Problem: "cannot copy the live records out of " + file,
			Advice:  "free disk space, and repair any corrupt segments that are reported"})
	}
	if st.ErasureStalled {
		overdue = append(overdue, health.Condition{Problem: "erasing deleted records has stalled for an hour, or is an hour late",
			Advice: "free disk space, and repair any corrupt files that are reported"})
	}
	if st.ReserveShort > 0 {
		all.Raise(health.ReserveMissing, health.Condition{Subject: reserveSubject,
			Problem: fmt.Sprintf("segments/reserve lacks %d bytes", st.ReserveShort),
			Advice:  "free disk space; the node then allocates the reserve again"})
	} else {
		all.Clear(health.ReserveMissing, reserveSubject)
	}
	if !slices.EqualFunc(blocked, c.blocked, func(a, b health.Condition) bool { return a.Subject == b.Subject }) {
		for _, x := range c.blocked {
			all.Clear(health.ReclaimBlocked, x.Subject)
		}
		for _, x := range blocked {
			all.Raise(health.ReclaimBlocked, x)
		}
		c.blocked = blocked
	}
	all.Replace(health.ErasureOverdue, overdue...)
}
