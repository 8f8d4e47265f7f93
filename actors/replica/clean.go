package replica

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/replica/age"
	"chronik/protocol/kafka"
	"chronik/wal/segment"
)

// servedRest is how long segments are not compacted after a peer has copied a part of them. If compaction
// removed tombstones in the meantime, the peer would have to start its copy again.
const servedRest = 30 * time.Second

// cleaning is the state of this replica's compactions. Each replica compacts its own segments at its own
// pace. The remaining records may differ between replicas, but not the latest value of a key.
type cleaning struct {
	busy    bool
	swept   bool          // sweepTrimmed has run since the start
	blocked bool          // reportUnfreed has raised its condition
	looked  time.Duration // by the monotonic clock
	served  time.Time     // when a peer last copied from here
	ages    age.Tracker
	trim    *trimming
}

// sweepCleaning starts a compaction of the sealed segments if cleanup.policy=compact, and enough of them was
// never compacted.
func (r *Replica) sweepCleaning(ctx actor.Context) {
	cfg := r.o.Node.Config()
	if !r.cfg.Compact || !cfg.CleanerEnabled || r.cleaning.busy || r.copy != nil || r.closing ||
		r.o.Node.Env.Clock.Monotonic()-r.cleaning.looked < cfg.CleanerBackoff {
		return
	}
	r.cleaning.looked = r.o.Node.Env.Clock.Monotonic()
	if len(r.log.remote()) > 0 { // a tombstone must not go while an object has what it deletes
		return
	}
	if r.capture.pins() || !r.cleaning.served.IsZero() && r.now.Sub(r.cleaning.served) < servedRest {
		return
	}
	expiry := r.o.Node.Expiry()
	if !expiry.Allows(r.now) || !expiry.Steady { // delete horizons are set and judged by the clock
		return
	}
	upTo, ok := r.cleanable()
	if ok && r.mirror.copies() {
		upTo, ok = r.mirror.compaction.admit(upTo, r.cleaning.looked, cfg.CleanerBackoff)
	}
	if !ok {
		return
	}
	r.cleaning.busy = true
	ctx.Send(r.o.Node.Cleaner, &message.CleanSegments{Owner: ctx.Self(), Incarnation: r.o.Incarnation, Job: segment.CleanJob{Group: r.o.Group, UpTo: int64(upTo),
		Now: expiry.Now.UnixMilli(), DeleteRetention: r.cfg.DeleteRetentionMs, SegmentBytes: r.cfg.SegmentBytes, KeyBuffer: cfg.CleanerBuffer}})
}

// cleanable returns the end of the segments that may be compacted: sealed ones whose records are older than
// min.compaction.lag.ms. ok says that compaction is worthwhile (min.cleanable.dirty.ratio) or due
// (max.compaction.lag.ms).
func (r *Replica) cleanable() (upTo kafka.Offset, ok bool) {
	now := r.o.Node.Expiry().Now.UnixMilli()
	clean, dirty, due := int64(0), int64(0), false
	newest := int64(0) // newest timestamp of the previous segment, about where the next one begins
	r.cleaning.ages.Pass(r.now, r.log.high, r.cfg.MinCompactionLagMs)
	for i := range r.log.segments {
		s := &r.log.segments[i]
		if !s.Sealed || r.cfg.MinCompactionLagMs > 0 && r.lately(s, now-r.cfg.MinCompactionLagMs) {
			break
		}
		if upTo = kafka.Offset(s.NextOffset); upTo <= r.log.cleanedTo {
			clean += s.Bytes
		} else {
			dirty += s.Bytes
			if s.MaxTimestamp >= 0 { // the segment before may have records from the future
				newest = min(newest, s.MaxTimestamp)
			}
			due = due || now-newest > r.cfg.MaxCompactionLagMs
		}
		newest = s.MaxTimestamp
	}
	return upTo, dirty > 0 && (due || float64(dirty) > r.cfg.MinCleanableDirtyRatio*float64(clean+dirty))
}

// lately reports whether a segment has records newer than a time.
func (r *Replica) lately(s *segment.SegmentInfo, after int64) bool {
	if s.MaxTimestamp < 0 && s.Bytes > 0 && s.NextOffset > int64(r.log.cleanedTo) {
		return !r.cleaning.ages.Old(r.now, r.log.high, kafka.Offset(s.NextOffset))
	}
	return s.MaxTimestamp > after
}

// cleaned handles the end of a compaction.
func (r *Replica) cleaned(m *message.SegmentsCleaned) {
	if m.Incarnation != r.o.Incarnation {
		return
	}
	r.cleaning.busy = false
	if m.Done {
		r.log.inSegments(&m.Result)
	}
}
