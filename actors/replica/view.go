package replica

import (
	"time"

	"chronik/actors/raftgroup"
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
	// lastRead is the monotonic time of the last fetch, or negative.
	lastRead time.Duration
	routes   *raftgroup.Routes

	leading, confirmed, tooFewInSync bool
	noQuorum                         bool // no majority of the voters is in sync
	joinOver                         bool // a follower has had its time to be reported in sync
	diskFull, noRoom                 bool
	closing, gone, copying           bool
	copiedTier                       *tier.State // of the snapshot that the copy leads to
	limits
}

// view returns the current view. It is inlined, so that the result stays on the caller's stack.
func (r *Replica) view() *view { return r.fill(&view{}) }

// fill must not be inlined. A profile-guided build would do that, and view would then be too large to inline.
//
//go:noinline
func (r *Replica) fill(v *view) *view {
	role := r.g.Role()
	v.o = &r.o
	v.log = &r.log
	v.cfg = r.cfg
	v.now = r.now
	v.lastRead = r.g.LastRead()
	v.routes = r.g.Routes()
	v.term, v.leader = role.Term, role.Leader
	v.leading, v.confirmed = r.g.Leading(), r.confirmed
	v.tooFewInSync = r.isr.tooFew(minInSync(r.cfg, &r.log), r.now)
	v.noQuorum = r.isr.tooFew(len(r.log.conf().GetVoters())/2+1, r.now)
	v.joinOver = r.isr.followed == joinTicks
	v.diskFull = r.diskFull
	v.noRoom = r.flush.noRoom
	v.closing = r.closing
	v.gone = r.gone
	v.copying = r.copy.holdsSegments()
	if v.copying && r.copy.last != nil {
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
