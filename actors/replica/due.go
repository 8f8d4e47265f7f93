package replica

import (
	"time"

	"chronik/actors"
)

const (
	// maxRest is the longest time that a replica does without a tick.
	maxRest = 6 * time.Hour
	// retryRest is the longest while it waits for something that has no deadline, such as room on the disk.
	retryRest = time.Minute
)

// Premises is the state of the node from which resting replicas have computed their deadlines.
type Premises struct {
	settings premiseSettings
	offset   int64 // of the expiry clock from the monotonic one, in milliseconds
}

type premiseSettings struct {
	retentionCheck, cleanerBackoff, producerExpiration time.Duration
	cleans, paused, steady                             bool
	producerPressure                                   int
}

// Update reads the node's state, and reports whether it has changed. All replicas then need a tick.
func (p *Premises) Update(n *actors.Node) bool {
	cfg := n.Config()
	expiry := n.Expiry()
	now := Premises{offset: expiry.Now.UnixMilli() - n.Env.Clock.Monotonic().Milliseconds(),
		settings: premiseSettings{cfg.RetentionCheck, cfg.CleanerBackoff, cfg.ProducerIDExpiration,
			cfg.CleanerEnabled, expiry.Paused, expiry.Steady, producerPressure(n)}}
	const drift = 5000
	if now.settings == p.settings && max(now.offset-p.offset, p.offset-now.offset) < drift {
		return false
	}
	*p = now
	return true
}

// untilAge returns how long it takes until a timestamp is more than ms old, between 0 and maxRest. The age of records
// without a timestamp has to be polled.
func untilAge(now time.Time, timestamp, ms int64) time.Duration {
	if timestamp < 0 {
		return 0
	}
	left := float64(timestamp) + float64(ms) + 1 - float64(now.UnixMilli()) // integers could overflow
	return time.Duration(min(max(left, 0), float64(maxRest.Milliseconds()))) * time.Millisecond
}

// polls reports whether the replica waits for something that only a tick finds.
func (r *Replica) polls() bool {
	return r.diskFull || r.flush.noRoom || r.repairs.Any() || r.capture != nil || r.held != nil ||
		len(r.unseen)+len(r.parked) > 0
}

// nextDue returns how long the replica needs no tick if no message comes. It may be too short, but never too long.
func (r *Replica) nextDue() time.Duration {
	rest, monotonic := r.tiering.Rest(maxRest), r.o.Node.Env.Clock.Monotonic()
	if r.polls() {
		rest = min(rest, retryRest)
	}
	if r.g.Leading() {
		rest = min(rest, max(r.retentionDue(), r.lastSweep.Add(r.sweepEvery()).Sub(r.now)))
	}
	if cfg := r.o.Node.Config(); r.cfg.Compact && cfg.CleanerEnabled && !r.cleaning.busy {
		rest = min(rest, max(r.compactionDue(), r.cleaning.looked+cfg.CleanerBackoff-monotonic))
	}
	if t := r.cleaning.trim; t != nil && t.due > monotonic {
		rest = min(rest, t.due-monotonic)
	} else if t != nil {
		rest = min(rest, retryRest)
	}
	return rest
}

// retentionDue returns when sweepRetention may find work.
func (r *Replica) retentionDue() time.Duration {
	end, rest := r.log.end, maxRest
	if end.NextOffset > 0 && !r.swept || end.Tier != nil || r.diskFull || r.flush.waiting.urgent > 0 {
		return 0
	}
	now := r.o.Node.Expiry().Now
	if r.cfg.Delete && r.cfg.RetentionMs >= 0 && !r.mirror.readOnly() {
		for i := range r.log.segments {
			if s := &r.log.segments[i]; s.Sealed {
				rest = min(rest, untilAge(now, s.MaxTimestamp, r.cfg.RetentionMs))
			}
		}
		if end.OpenBytes > 0 {
			rest = min(rest, untilAge(now, int64(end.OpenMax), r.cfg.RetentionMs))
		}
	}
	if r.cfg.Compact && end.OpenBytes > 0 {
		rest = min(rest, untilAge(now, int64(end.OpenFirst), r.cfg.MaxCompactionLagMs))
	}
	if len(end.Producers) > 0 {
		rest = min(rest, r.producerExpiration()/producerSweeps-r.now.Sub(r.lastExpiry))
	}
	return rest
}

// compactionDue returns when sweepCleaning may find work: now, or when a segment passes one of the two lags.
func (r *Replica) compactionDue() time.Duration {
	if _, ok := r.cleanable(); ok {
		return 0
	}
	now := r.o.Node.Expiry().Now
	rest, dirty := maxRest, false
	for i := range r.log.segments {
		s := &r.log.segments[i]
		if !s.Sealed {
			break
		}
		dirty = dirty || s.NextOffset > int64(r.log.cleanedTo)
		for _, lag := range [...]int64{r.cfg.MinCompactionLagMs, r.cfg.MaxCompactionLagMs} {
			if left := untilAge(now, s.MaxTimestamp, lag); left > 0 || s.MaxTimestamp < 0 && s.Bytes > 0 {
				rest = min(rest, left)
			}
		}
	}
	if !dirty {
		return maxRest
	}
	return rest
}
