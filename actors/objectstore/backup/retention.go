package backup

import (
	"slices"
	"time"

	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/config"
)

// retention decides which points have expired.
type retention struct {
	config.Backup
	clusterID string
	now       time.Time
	paused    bool
	// watched is how long the newest point has been the newest, by the monotonic clock.
	watched time.Duration
	corrupt map[string]string
}

// expired returns the cluster's scheduled points that are older than the retention, and have been superseded.
//
// A point's age is the sum of the intervals between it, the later points and now. Each interval is capped, based on the
// schedule and the retention, so that a clock jump does not expire the history.
func (r retention) expired(h restorepoint.History) (ids []string) {
	newest := h.Newest()
	if r.paused || r.Retention < 0 || newest.Manifest == nil || r.corrupt[newest.ID] != "" {
		return nil
	}
	complete := func(m *restorepoint.Manifest) bool { return m.Complete() && r.corrupt[m.ID] == "" }
	kept := []string{newest.ID, h.Last(complete).ID}
	if len(newest.Manifest.Omitted) > 0 {
		kept = append(kept, h.Last(func(m *restorepoint.Manifest) bool { return m.KeyID != "" }).ID)
	}
	longest := max(2*r.Interval, r.Retention/10)
	age, next := time.Duration(0), r.now
	for _, e := range slices.Backward(h) {
		m := e.Manifest
		if m == nil {
			continue
		}
		age, next = max(r.watched, age+min(max(next.Sub(m.Time), 0), longest)), m.Time
		old := age > r.Retention && r.now.Sub(m.Time).Abs() > r.Retention
		if old && m.Scheduled && m.ClusterID == r.clusterID && !slices.Contains(kept, e.ID) {
			ids = append(ids, e.ID)
		}
	}
	slices.Reverse(ids)
	return ids
}
