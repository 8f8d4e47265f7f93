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

// tiering is the feature of a partition that is or was tiered. It carries out what package tierleader decides.
type tiering struct {
	leader    *tierleader.Leader // nil unless the replica leads
	proposals *proposals
	retention *retention
	flush     *flushing
}

func (x *tiering) restrict(v view) limits {
	v.adopting, v.uploads = x.adopting(&v), x.leader
	return v.limits
}

func (x *tiering) handle(ctx actor.Context, v view, event any) outcome {
	var lost []int64
	switch m := event.(type) {
	case *message.Capture:
		if m.Stage == message.CaptureTake && !v.copying {
			lost = m.Lost
		}
	case *message.DescribeTier:
		lost = m.Lost
		m.Send(ctx, &message.TierDescribed{Answered: message.Answered{Token: m.Token}, State: v.log.tier(),
			LogStart: int64(v.log.start), LogEnd: int64(v.log.high)})
	}
	if x.leader != nil && len(lost) > 0 {
		x.leader.Recheck(lost)
	}
	return passed
}

func (x *tiering) advance(ctx actor.Context, v view) bool {
	x.drive(ctx, &v)
	return x.leader != nil || v.cfg.Tier.Enabled || v.log.end.Tier != nil
}

// drive starts or stops the tier leader as the replica's role requires, and lets it act on the current message.
func (x *tiering) drive(ctx actor.Context, v *view) {
	end := v.log.end
	tiered, resumes := end.Tier.Value().End, end.Tier.Value().SearchDue
	used := tiered > 0 || resumes || (v.cfg.Tier.Enabled && (v.o.Node.Uploader != nil || searchesStore(v)))
	if !used || !v.leading || !v.confirmed || v.closing {
		if x.leader != nil {
			x.leader.Stop()
			x.leader = nil
		}
		return
	}
	if x.leader == nil {
		x.leader = tierleader.New(v.o.Node, v.o.Name)
		if searches := resumes || searchesStore(v) || tiered > int64(end.NextOffset); searches || end.Tier.Value().MarkersDue {
			history, survived := &state{Epochs: slices.Clone(end.Epochs)}, int64(end.NextOffset)
			if resumes {
				survived = end.Tier.Survived
			}
			x.leader.Adopt(tierleader.History{Tiered: tiered, End: survived, MarkersOnly: !searches,
				EpochAt: func(o int64) kafka.LeaderEpoch { return history.epochAt(kafka.Offset(min(o, survived-1))) }})
		}
	}
	t, node := x.leader, v.o.Node
	switch m := ctx.Message().(type) {
	case *message.TierTaskDone:
		p := tierPlan(v, node.View.Image())
		t.Done(&p, m)
		x.carryOut(ctx, v, p.Actions)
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
	ref, ok := im.ByGroup[v.o.Group]
	if !ok || !im.AtLeast(cluster.Level3) {
		t.Postpone()
		return
	}
	// The replica's own configs may be older than the image, whose index the commands carry.
	cfg, _ := config.EffectiveTopic(ref.Topic.Configs, node.Config())
	p := tierPlan(v, im)
	if t.Due() {
		v.now = node.Env.Clock.Now()
		t.BeginRound(&p, cfg)
		x.carryOut(ctx, v, p.Actions)
		v.limits = x.restrict(*v) // an adoption may have begun or ended
		x.proposals.command(ctx, v, x.retention.sweep(v)...)
		p = tierPlan(v, im)
		t.Roll(&p, cfg)
	}
	t.Step(&p, cfg, tier.Dir{Topic: ref.Topic.StoredAs(), Partition: v.o.Partition, Group: v.o.Group,
		Generation: p.Tier.Value().Generation})
	x.carryOut(ctx, v, p.Actions)
}

// tierPlan returns an empty plan for the present log.
func tierPlan(v *view, im *cluster.Image) tierleader.Plan {
	end, flushed := v.log.end, v.log.flushed
	l := tierleader.Log{Name: v.o.Name, Now: v.now, Image: im,
		Tier: end.Tier, Start: int64(end.LogStart), End: int64(end.NextOffset), OpenBytes: end.OpenBytes, OpenMax: end.OpenMax,
		CommittedStart: int64(v.log.start), LastStable: int64(v.log.lastStable()), High: v.log.high,
		Segments: v.log.segments, LocalStart: int64(v.log.localStart()), Flushed: int64(flushed.NextOffset), Size: v.log.size(),
		LossTerm: v.lossTerm(), Repaired: end.Repaired, LossEra: im.Fence().Era(), Aborted: flushed.legacyAborted()}
	l.FirstOpen = func() int64 {
		open := openOf(flushed)
		return open.First()
	}
	if p := im.ByGroup[v.o.Group].Partition; p != nil && p.Revival != nil && p.Revival.Term == l.LossTerm {
		l.LossEra = p.Revival.Era
	}
	for i := range l.Segments {
		if v.damage.OutOfService(&l.Segments[i]) {
			l.OutOfService = append(l.OutOfService, l.Segments[i].Base)
		}
	}
	return tierleader.Plan{Log: l}
}

// carryOut does what the tier leader has planned.
func (x *tiering) carryOut(ctx actor.Context, v *view, actions []tierleader.Action) {
	end, now := v.log.end, kafka.Timestamp(v.now.UnixMilli())
	roll := func() {
		if end.OpenBytes > 0 {
			x.proposals.command(ctx, v, command{Kind: cmdRoll})
		}
	}
	mark := func(id kafka.ProducerID, commit bool) {
		stopAltered(ctx, v, x.proposals, "recovery from data loss wrote a transaction marker")
		x.proposals.appendOwn(ctx, v, end.Producers.marker(id, commit, now))
	}
	for _, action := range actions {
		switch a := action.(type) {
		case tierleader.Change:
			x.proposals.command(ctx, v, command{Kind: cmdTier, Tier: &a.Change})
		case tierleader.AdvanceStart:
			if kafka.Offset(a.To) > end.LogStart {
				noteMissing(ctx, v, x.proposals, kafka.Offset(a.To))
			}
			x.proposals.command(ctx, v, command{Kind: cmdAdvanceLogStart, Offset: kafka.Offset(a.To)})
		case tierleader.Roll:
			roll()
		case tierleader.Skip:
			for int64(end.NextOffset) < a.To {
				roll()
				x.proposals.appendOwn(ctx, v, batch.BuildPlaceholder(int32(min(a.To-int64(end.NextOffset), math.MaxInt32))))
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
			x.proposals.command(ctx, v, end.Producers.adopted(a.Replaced, a.Found)...)
		case tierleader.Flush:
			x.flush.request(ctx, v, v.log.pos.Index)
		case tierleader.Repair:
			ctx.Send(ctx.Self(), &message.SegmentDamaged{Group: v.o.Group, Damage: a.Damage})
		case tierleader.Submit:
			if a.Task.Adopting && a.Task.Empty {
				noteMissing(ctx, v, x.proposals, kafka.Offset(a.Task.To))
			}
			a.Task.ReplyTo = v.o.request(ctx)
			ctx.Send(v.o.Node.Uploader, a.Task)
		default:
			panic(fmt.Sprintf("BUG: %s: unknown action %T", v.o.Name, a))
		}
	}
}

// lossTerm returns the first term after the log may have lost records, or 0.
func (v *view) lossTerm() wal.Term {
	term := v.log.end.Repaired
	// A survivor that was the only replica has lost nothing, and stays below the revival's term.
	p := v.o.Node.View.Image().ByGroup[v.o.Group].Partition
	if p != nil && p.Revival != nil && p.Revival.Term <= v.term {
		term = max(term, p.Revival.Term)
	}
	return term
}

// searchesStore reports whether the leader must search the object store for lost records: the log may have lost some (see
// lossTerm), and nothing was appended since.
func searchesStore(v *view) bool {
	node, end := v.o.Node, v.log.end
	// A repair may have lost the metadata's record of the store.
	used := node.View.Image().ObjectStore != nil || (end.Repaired > 0 && (node.Uploader != nil || end.Tier != nil))
	if !used || !v.cfg.Tiered() {
		return false
	}
	term := v.lossTerm()
	return term > 0 && int64(end.epochAt(end.NextOffset)) < int64(term) && end.Mirror.value().Term < term
}

// adopting reports whether the leader is still recovering records from the object store, and so does not know where its log
// ends.
func (x *tiering) adopting(v *view) bool {
	if t := v.log.end.Tier; t != nil {
		unfinished := t.MarkersDue || t.SearchDue
		storeAhead := t.End > int64(v.log.high)
		if unfinished || (storeAhead && v.lossTerm() > 0) {
			return true
		}
	}
	if x.leader != nil {
		return x.leader.Adopting()
	}
	return v.cfg.Tier.Enabled && v.leading && searchesStore(v)
}

// retained returns the data to which total retention applies, and its size: the tiered objects, presented as segments,
// followed by the segments that are not uploaded. A page (a stored list of objects) is presented as unsealed, so that
// retention waits until it is expanded, unless it cannot be read.
func retained(v *view) ([]segment.SegmentInfo, int64) {
	s, size := v.log.end.Tier.Value(), v.log.size()
	if len(s.Objects) == 0 {
		return v.log.segments, size
	}
	var all []segment.SegmentInfo
	for _, o := range s.Objects {
		whole := !o.IsPage() || v.o.Node.Uploader == nil || v.uploads.Unreadable(o.Next)
		all = append(all,
			segment.SegmentInfo{NextOffset: o.Next, Bytes: o.Bytes, MaxTimestamp: o.MaxTimestamp, Sealed: whole})
	}
	for _, seg := range v.log.segments {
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
func tierDir(v *view) tier.Dir {
	dir := tier.Dir{Partition: v.o.Partition, Group: v.o.Group, Generation: v.log.end.Tier.Value().Generation}
	if ref, ok := v.o.Node.View.Image().ByGroup[v.o.Group]; ok {
		dir.Topic = ref.Topic.StoredAs()
	}
	return dir
}
