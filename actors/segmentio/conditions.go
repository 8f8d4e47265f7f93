package segmentio

import (
	"fmt"

	"chronik/actors/health"
	"chronik/wal/segment"
)

// reportStatus raises and clears the conditions of the background work.
func reportStatus(all *health.Conditions, st segment.Status) {
	var blocked, overdue, reserve []health.Condition
	for _, dir := range st.Unknown {
		blocked = append(blocked, health.Condition{Subject: dir,
			Problem: "the manifest in " + dir + " is corrupt or missing; log files with its records are kept",
			Advice:  "stop the node and run `chronik-server repair DIR`, or delete the partition's topic"})
	}
	for _, file := range st.Stuck {
		blocked = append(blocked, health.Condition{Subject: file,
			Problem: "cannot copy the live records out of " + file,
			Advice:  "free disk space, and repair any corrupt segments that are reported"})
	}
	if st.ErasureStalled {
		overdue = append(overdue, health.Condition{Problem: "erasing deleted records has made no progress for an hour",
			Advice: "free disk space, and repair any corrupt files that are reported"})
	}
	if st.ReserveShort > 0 {
		reserve = append(reserve, health.Condition{
			Problem: fmt.Sprintf("segments/reserve lacks %d bytes", st.ReserveShort),
			Advice:  "free disk space; the node then allocates the reserve again"})
	}
	all.Replace(health.ReclaimBlocked, blocked...)
	all.Replace(health.ErasureOverdue, overdue...)
	all.Replace(health.ReserveMissing, reserve...)
}
