package replica

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/wal"
)

const (
	// renewRest is the pause between two attempts to copy all segments again.
	renewRest = 30 * time.Second
	// renewMost is how much clients may write during the copy, in bytes: it stays in memory until the
	// copy has ended. A partition that gets more is busy, and will be for some time: the next attempt
	// comes after writtenRest.
	renewMost   = 16 << 20
	writtenRest = time.Hour
)

// renew copies all segments anew from the leader, because a compacted one is damaged. No other replica
// has the same bytes, and to copy the damaged segment alone would not do: the other replica may have
// removed a tombstone whose deleted record is still in an older segment here. The present segments stay
// in force until the copy is complete. A leader first hands leadership to a replica that can serve what
// is damaged here.
func (r *Replica) renew(ctx actor.Context) {
	if r.flush.busy || r.copy != nil {
		return
	}
	if r.g.Leading() {
		if i := slices.IndexFunc(r.isr.members, func(m wal.ReplicaID) bool { return m != r.self() }); i >= 0 {
			r.g.Transfer(ctx, r.isr.members[i])
		}
		return
	}
	leader, pos := r.g.Role().Leader, r.log.flushedTo
	if leader == 0 || r.o.Node.Link(leader) == nil {
		return
	}
	raw := newCheckpoint(r.log.flushed, pos, r.log.confAt(pos.Index)).encode()
	last, err := decodeCheckpoint(raw)
	if err != nil {
		panic("BUG: " + r.o.Name + ": its own checkpoint does not decode: " + err.Error())
	}
	r.o.Node.Env.Log.Warn("corrupt compacted segment; copying all segments from the leader",
		"partition", r.o.Name, "leader", uint64(leader.Registration()))
	r.view().damage.RenewNotBefore(r.o.Node.Env.Clock.Now().Add(renewRest))
	last.Size = sizeOfSegments(r.log.segments)
	// The leader has nothing before its first entry, so it answers with that one, and the copy begins there.
	r.copy = &copying{o: &r.o, from: leader, pos: pos, last: last, piece: copyBytes, renews: true, admitted: true,
		history: last.State, done: func(bool) {}}
	r.stepCopy(ctx, copyStep{ask: true})
}

// tickRenewal gives the copy up if clients write too much during it.
func (r *Replica) tickRenewal(ctx actor.Context) {
	if c := r.copy; c != nil && c.renews && c.waits() && r.log.waiting.bytes > renewMost {
		r.view().damage.RenewNotBefore(r.now.Add(writtenRest)) // a tracker that has tried a repair stays
		r.stepCopy(ctx, c.abort("too many writes during the copy"))
	}
}
