package replica

import (
	"time"

	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/tier"
)

// view is the replica's state at the time of a call. Parts know nothing else of the replica; a feature also holds
// the parts that it drives. The log and o are shared, and the rest is a copy that no call updates.
type view struct {
	o      *kept
	log    *partitionLog
	cfg    *config.Topic
	now    time.Time
	term   wal.Term
	leader wal.ReplicaID // 0 if unknown

	leading, confirmed, tooFewInSync bool
	diskFull, noRoom                 bool
	closing, gone, copying           bool
	copiedTier                       *tier.State // of the snapshot that the copy leads to
	limits
}

// view is inlined, so that the view stays on the caller's stack.
func (r *Replica) view() *view { return r.fill(&view{}) }

// fill must not be inlined. A profile-guided build would do that, and view would then be too large to inline.
//
//go:noinline
func (r *Replica) fill(v *view) *view {
	role := r.g.Role()
	v.o, v.log, v.cfg, v.now = &r.o, &r.log, r.cfg, r.now
	v.term, v.leader, v.leading, v.confirmed = role.Term, role.Leader, r.g.Leading(), r.confirmed
	v.tooFewInSync = r.isr.tooFew(minInSync(r.cfg, &r.log), r.now)
	v.diskFull, v.noRoom, v.closing, v.gone = r.diskFull, r.flush.noRoom, r.closing, r.gone
	if v.copying = r.copy != nil; v.copying && r.copy.last != nil {
		v.copiedTier = r.copy.last.State.Tier
	}
	for _, f := range r.features.all() {
		if f != nil {
			v.limits = f.restrict(*v)
		}
	}
	return v
}

func (v *view) epoch() kafka.LeaderEpoch { return kafka.LeaderEpoch(v.term) }
