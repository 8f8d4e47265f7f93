package replica

import (
	"fmt"
	"math"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/replica/tierleader"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// driveTier is called after each message.
func (r *Replica) driveTier(ctx actor.Context) {
	if r.tiering == nil && !r.cfg.Tier.Enabled && r.log.end.Tier == nil {
		return
	}
	end := r.log.end
	tiered, resumes := end.Tier.Value().End, end.Tier.Value().SearchDue
	used := tiered > 0 || resumes || r.cfg.Tier.Enabled && (r.o.Node.Uploader != nil || r.searchesStore())
	if !used || !r.g.Leading() || !r.confirmed || r.closing {
		if r.tiering != nil {
			r.tiering.Stop()
			r.tiering = nil
		}
		return
	}
	if r.tiering == nil {
		r.tiering = tierleader.New(r.o.Node, r.o.Name)
		if searches := resumes || r.searchesStore() || tiered > int64(end.NextOffset); searches || end.Tier.Value().MarkersDue {
			history, survived := &state{Epochs: slices.Clone(end.Epochs)}, int64(end.NextOffset)
			if resumes {
				survived = end.Tier.Survived
			}
			r.tiering.Adopt(tierleader.History{Tiered: tiered, End: survived, MarkersOnly: !searches,
				EpochAt: func(o int64) kafka.LeaderEpoch { return history.epochAt(kafka.Offset(min(o, survived-1))) }})
		}
	}
	t, node := r.tiering, r.o.Node
	switch m := ctx.Message().(type) {
	case *message.TierTaskDone:
		p := r.tierPlan(node.View.Image())
		t.Done(&p, m)
		r.carryOut(ctx, p.Actions)
	case *message.ConfigChanged:
		t.Wake()
	case *message.SegmentWritten:
	case *message.Tick, *message.Capture, *message.DescribeTier:
		if !t.Due() {
			return
		}
	default:
		return
	}
	im := node.View.Image()
	ref, ok := im.ByGroup[r.o.Group]
	if !ok || !im.AtLeast(cluster.Level3) {
		t.Postpone()
		return
	}
	// The replica's own configs may be older than the image, whose index the commands carry.
	cfg, _ := config.EffectiveTopic(ref.Topic.Configs, node.Config())
	p := r.tierPlan(im)
	if t.Due() {
		r.now = node.Env.Clock.Now()
		t.BeginRound(&p, cfg)
		r.carryOut(ctx, p.Actions)
		r.sweepRetention(ctx)
		p = r.tierPlan(im)
		t.Roll(&p, cfg)
	}
	t.Step(&p, cfg, tier.Dir{Topic: ref.Topic.StoredAs(), Partition: r.o.Partition, Group: r.o.Group,
		Generation: p.Tier.Value().Generation})
	r.carryOut(ctx, p.Actions)
}

// tierPlan returns an empty plan for the present log.
func (r *Replica) tierPlan(im *cluster.Image) tierleader.Plan {
	end, flushed := r.log.end, r.log.flushed
	l := tierleader.Log{Name: r.o.Name, Now: r.now, Image: im,
		Tier: end.Tier, Start: int64(end.LogStart), End: int64(end.NextOffset), OpenBytes: end.OpenBytes, OpenMax: end.OpenMax,
		CommittedStart: int64(r.log.start), LastStable: int64(r.lastStable()), High: r.log.high,
		Segments: r.log.segments, LocalStart: int64(r.log.localStart()), Flushed: int64(flushed.NextOffset), Size: r.log.size(),
		LossTerm: r.lossTerm(), Repaired: end.Repaired, LossEra: im.Fence().Era()}
	l.FirstOpen = func() int64 {
		open := openOf(flushed)
		return open.First()
	}
	if p := im.ByGroup[r.o.Group].Partition; p != nil && p.Revival != nil && p.Revival.Term == l.LossTerm {
		l.LossEra = p.Revival.Era
	}
	for i := range l.Segments {
		if r.repairs.OutOfService(&l.Segments[i]) {
			l.OutOfService = append(l.OutOfService, l.Segments[i].Base)
		}
	}
	for _, a := range flushed.Aborted {
		l.Aborted = append(l.Aborted,
			segment.AbortedTxn{Producer: int64(a.Producer), First: int64(a.First), Last: int64(a.Last)})
	}
	return tierleader.Plan{Log: l}
}

// carryOut does what the tier leader has planned.
func (r *Replica) carryOut(ctx actor.Context, actions []tierleader.Action) {
	end, now := r.log.end, kafka.Timestamp(r.now.UnixMilli())
	roll := func() {
		if end.OpenBytes > 0 {
			r.command(ctx, command{Kind: cmdRoll})
		}
	}
	mark := func(id kafka.ProducerID, commit bool) {
		r.mirror.stopAltered(ctx, "recovery from data loss wrote a transaction marker")
		r.appendOwn(ctx, end.Producers.marker(id, commit, now))
	}
	for _, action := range actions {
		switch a := action.(type) {
		case tierleader.Change:
			r.command(ctx, command{Kind: cmdTier, Tier: &a.Change})
		case tierleader.AdvanceStart:
			if kafka.Offset(a.To) > end.LogStart {
				r.mirror.noteMissing(ctx, kafka.Offset(a.To))
			}
			r.command(ctx, command{Kind: cmdAdvanceLogStart, Offset: kafka.Offset(a.To)})
		case tierleader.Roll:
			roll()
		case tierleader.Skip:
			for int64(end.NextOffset) < a.To {
				roll()
				r.appendOwn(ctx, batch.BuildPlaceholder(int32(min(a.To-int64(end.NextOffset), math.MaxInt32))))
				roll()
			}
		case tierleader.EndTransactions:
			for _, id := range end.Producers.ids() {
				if p := end.Producers[id]; p.Open && int64(p.TxnFirst) < a.Before {
					mark(id, a.Commit)
				}
			}
		case tierleader.Abort:
			mark(a.Producer, false)
		case tierleader.AdoptProducers:
			for _, c := range end.Producers.adopted(a.Replaced, a.Found) {
				r.command(ctx, c)
			}
		case tierleader.Flush:
			r.release(ctx, &message.ReleaseLog{UpTo: r.pos.Index})
		case tierleader.Repair:
			r.segmentDamaged(ctx, &message.SegmentDamaged{Group: r.o.Group, Damage: a.Damage})
		case tierleader.Submit:
			if a.Task.Adopting && a.Task.Empty {
				r.mirror.noteMissing(ctx, kafka.Offset(a.Task.To))
			}
			r.nextLookup++
			a.Task.ReplyTo = message.ReplyTo{PID: ctx.Self(), Token: r.nextLookup}
			ctx.Send(r.o.Node.Uploader, a.Task)
		default:
			panic(fmt.Sprintf("BUG: %s: unknown action %T", r.o.Name, a))
		}
	}
}

// appendOwn proposes a batch that no client waits for.
func (r *Replica) appendOwn(ctx actor.Context, raw []byte) {
	batch.Stamp(raw, r.log.end.NextOffset, r.epoch())
	h, _ := batch.ParseHeader(raw)
	r.proposeBatch(ctx, &h, raw)
}

// proposeBatch is appendOwn for a batch that has its offset and epoch.
func (r *Replica) proposeBatch(ctx actor.Context, h *batch.Header, raw []byte) {
	r.log.end.applyBatch(h, raw)
	r.ahead += int64(h.Size)
	r.queue = append(r.queue, &pendingAppend{base: h.BaseOffset})
	r.g.Propose(ctx, raw)
}

// lossTerm returns the first term after the log may have lost records, or 0.
func (r *Replica) lossTerm() wal.Term {
	term := r.log.end.Repaired
	// A survivor that was the only replica has lost nothing, and stays below the revival's term.
	p := r.o.Node.View.Image().ByGroup[r.o.Group].Partition
	if p != nil && p.Revival != nil && p.Revival.Term <= r.g.Role().Term {
		term = max(term, p.Revival.Term)
	}
	return term
}

// searchesStore reports whether nothing was appended since such a loss, and the store is to be asked.
func (r *Replica) searchesStore() bool {
	node, end := r.o.Node, r.log.end
	// A repair may have lost the metadata's record of the store.
	used := node.View.Image().ObjectStore != nil || end.Repaired > 0 && (node.Uploader != nil || end.Tier != nil)
	if !used || !r.cfg.Tiered() {
		return false
	}
	term := r.lossTerm()
	return term > 0 && int64(end.epochAt(end.NextOffset)) < int64(term) && end.Mirror.value().Term < term
}

// adopting reports whether the leader does not know yet where its log ends.
func (r *Replica) adopting() bool {
	if t := r.log.end.Tier; t != nil && (t.MarkersDue || t.SearchDue || t.End > int64(r.log.high) && r.lossTerm() > 0) {
		return true
	}
	if r.tiering != nil {
		return r.tiering.Adopting()
	}
	return r.cfg.Tier.Enabled && r.g.Leading() && r.searchesStore()
}

// retained returns what total retention looks at, and its size: the objects in the guise of segments, and then the
// segments that are not uploaded. A page counts as open, so that retention waits until it is unfolded, unless it
// cannot be.
func (r *Replica) retained() ([]segment.SegmentInfo, int64) {
	s, size := r.log.end.Tier.Value(), r.log.size()
	if len(s.Objects) == 0 {
		return r.log.segments, size
	}
	var all []segment.SegmentInfo
	for _, o := range s.Objects {
		whole := !o.IsPage() || r.o.Node.Uploader == nil || r.tiering.Unreadable(o.Next)
		all = append(all,
			segment.SegmentInfo{NextOffset: o.Next, Bytes: o.Bytes, MaxTimestamp: o.MaxTimestamp, Sealed: whole})
	}
	for _, seg := range r.log.segments {
		if seg.Base < s.End { // its bytes must not count twice
			size -= seg.Bytes
			seg.Bytes = min(seg.Bytes, 1)
		}
		if seg.NextOffset > s.End {
			all = append(all, seg)
		}
	}
	return all, size + s.Bytes()
}

// tierDir returns the partition's directory, without the topic if the metadata do not have that.
func (r *Replica) tierDir() tier.Dir {
	dir := tier.Dir{Partition: r.o.Partition, Group: r.o.Group, Generation: r.log.end.Tier.Value().Generation}
	if ref, ok := r.o.Node.View.Image().ByGroup[r.o.Group]; ok {
		dir.Topic = ref.Topic.StoredAs()
	}
	return dir
}

func (r *Replica) describeTier(ctx actor.Context, m *message.DescribeTier) {
	if r.tiering != nil && len(m.Lost) > 0 {
		r.tiering.Recheck(m.Lost)
	}
	m.Send(ctx, &message.TierDescribed{Answered: message.Answered{Token: m.Token}, State: r.log.tier(),
		LogStart: int64(r.log.start), LogEnd: int64(r.log.high)})
}
