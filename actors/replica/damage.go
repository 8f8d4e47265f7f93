package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/replica/corruption"
	"chronik/wal"
	"chronik/wal/segment"
)

// tracker returns r.repairs, which exists only while it is of use.
func (r *Replica) tracker() *corruption.Tracker {
	if r.repairs == nil {
		r.repairs = corruption.New(corruption.Options{Node: r.o.Node, Group: r.o.Group, Name: r.o.Name,
			Incarnation: r.o.Incarnation, Tokens: &r.nextLookup})
	}
	return r.repairs
}

func (r *Replica) repairView() corruption.View {
	v := corruption.View{Segments: r.log.segments, FlushedTo: r.log.flushedTo.Index, Voters: len(r.conf.GetVoters()),
		Copying: r.copy != nil, Closing: r.closing}
	for _, p := range r.g.Node().Peers() {
		if p.ID != r.self() && !p.Learner {
			v.Others = append(v.Others, p.ID)
		}
	}
	return v
}

// segmentDamaged records damage, and has it repaired.
func (r *Replica) segmentDamaged(ctx actor.Context, m *message.SegmentDamaged) {
	if segment.IsManifest(m.Damage.File) {
		r.restoreManifest(ctx, m.Damage)
	} else if r.tracker().Damaged(ctx, r.repairView(), m.Damage) {
		r.startRepair(ctx)
	}
}

// restoreManifest writes a damaged manifest again, since the running node knows its content. A flush or copy
// under way does that, too.
func (r *Replica) restoreManifest(ctx actor.Context, damage *wal.CorruptionError) {
	if r.flush.busy || r.copy != nil || r.closing || len(r.log.segments) == 0 {
		return
	}
	r.o.Node.Env.Log.Error("corrupt manifest; rewriting it",
		"partition", r.o.Name, "file", damage.File, "error", damage.What)
	r.writeManifest(ctx, r.log.flushed.clone())
}

func (r *Replica) startRepair(ctx actor.Context) {
	if r.repairs.Start(ctx, r.repairView()) {
		r.renew(ctx)
	}
}

// forgetRemovedDamage runs after each message while there is a tracker.
func (r *Replica) forgetRemovedDamage() {
	left := r.log.segments
	if r.gone {
		left = nil
	}
	r.repairs.ForgetRemoved(left)
	if r.repairs.Unused() {
		r.repairs = nil
	}
}

// giveForRepair has the segment reader answer a peer that repairs a segment. Everything that the peer can ask
// for is committed.
func (r *Replica) giveForRepair(ctx actor.Context, m *message.SegmentRequest, link *actor.PID) {
	why := r.repairs.Withheld(r.log.segments)
	if m.UpTo > r.log.flushedTo.Index { // the peer has flushed more than this replica
		r.flush.upTo = max(r.flush.upTo, min(m.UpTo, r.pos.Index))
		r.maybeFlush(ctx)
		why = "the requested entries are not flushed to segments yet"
	}
	if why != "" {
		ctx.Send(link, &message.SegmentChunk{Group: m.Group, Token: m.Token, Why: why})
		return
	}
	ctx.Send(r.o.Node.SegmentReader, &message.ReadEntries{Request: m, To: link, Throttled: r.throttled(r.cfg.LeaderThrottled)})
}
