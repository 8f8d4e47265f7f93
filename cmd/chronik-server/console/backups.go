package console

import (
	"maps"
	"slices"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/node/health"
)

// backupStatus is the metadata leader's view of the restore points.
type backupStatus struct {
	// State is verified, unverified (there are points, but no complete one is known to have passed), none, no_store or
	// unknown.
	State string `json:"state"`
	// IntervalMs is 0 if no points are scheduled, and -1 if that is unknown.
	IntervalMs int64      `json:"interval_ms"`
	Newest     *time.Time `json:"newest"`
	// Verified is the newest complete point that has passed a verification. VerifiedAgeMs is its age, or -1.
	Verified      *health.Verification `json:"verified"`
	VerifiedAgeMs int64                `json:"verified_age_ms"`
	// Stale is set if the schedules should have produced a newer verified point.
	Stale bool `json:"stale"`
	// Problems lists the doctor's findings about restore points and their object store.
	Problems []string `json:"problems"`
}

// backup returns the report of the node that coordinates restore points. It returns nil unless exactly one node claims
// that role; a deposed leader may still claim it.
func (r nodeReports) backup() (found *health.Backup) {
	for _, report := range r.byNode {
		if report.Backup == nil {
			continue
		}
		if found != nil {
			return nil
		}
		found = report.Backup
	}
	return found
}

func (r nodeReports) lacksStore() bool {
	for _, report := range r.byNode {
		if report.ObjectStore.URL != "" || report.ObjectStore.ClusterURL != "" {
			return false
		}
	}
	return len(r.byNode) > 0
}

func (r nodeReports) backupProblems() []string {
	all := []string{}
	note := func(problem string) {
		if !slices.Contains(all, problem) {
			all = append(all, problem)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(r.byNode)) {
		if problem := r.byNode[id].ObjectStore.Problem; problem != "" {
			note("object store: " + problem)
		}
		for _, kind := range r.byNode[id].Conditions {
			// Restore points are in the store, and refer to its tiered objects.
			storeFails := kind.Check == "object-store" && kind.Severity == health.Critical
			if storeFails || strings.HasPrefix(kind.Kind, "backup_") {
				for _, c := range kind.First {
					note(c.Problem)
				}
			}
		}
	}
	return all[:min(len(all), maxGaps)]
}

func (r nodeReports) backupStatus(now time.Time, verifyInterval time.Duration) backupStatus {
	out := backupStatus{State: "unknown", IntervalMs: -1, VerifiedAgeMs: -1, Problems: r.backupProblems()}
	b := r.backup()
	if b == nil {
		if r.lacksStore() {
			out.State = "no_store"
		}
		return out
	}
	out.IntervalMs = b.Interval.Milliseconds()
	if !b.Newest.IsZero() {
		out.Newest = &b.Newest
	}
	if len(b.Omitted) > 0 {
		out.Problems = append(out.Problems, "the newest restore point lacks credentials: "+strings.Join(b.Omitted, ", "))
	}
	for _, v := range b.Verifications {
		if v.Problem == "" && !v.Partial {
			out.Verified, out.VerifiedAgeMs = &v, max(0, now.Sub(v.Taken).Milliseconds())
		}
	}
	out.Stale = b.Interval > 0 && out.VerifiedAgeMs/2 > max(b.Interval, time.Minute).Milliseconds()+verifyInterval.Milliseconds()
	switch {
	case out.Verified != nil:
		out.State = "verified"
	case out.Newest != nil:
		out.State = "unverified"
	case !b.Unknown:
		out.State = "none"
	}
	return out
}

type backupRow struct {
	admincall.RestorePoint
	// Verification is nil if no result is known.
	Verification *health.Verification `json:"verification"`
}

type backupList struct {
	list[backupRow]
	Status backupStatus `json:"status"`
}

func (c *call) listBackups() (out backupList, err error) {
	reports := c.reports()
	out.Status = reports.backupStatus(c.console.now(), c.console.Node.Config().Backup.VerifyInterval)
	var all []backupRow
	if !reports.lacksStore() {
		task, err := c.admin.Backups.Run(c.ctx, message.BackupRequest{Op: message.BackupList})
		if err != nil {
			return out, err
		}
		results := map[string]*health.Verification{}
		if b := reports.backup(); b != nil {
			for _, v := range b.Verifications {
				results[v.Point] = &v
			}
		}
		for _, p := range slices.Backward(task.Points) {
			all = append(all, backupRow{p, results[p.ID]})
		}
	}
	out.list, err = listOf(c, all, func(p backupRow) string { return p.ID })
	return out, err
}
