package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/replica/corruption"
	"chronik/wal/segment"
)

// repairs is the feature that repairs corrupt segments, indexes and manifests.
type repairs struct {
	tracker *corruption.Tracker
	flush   *flushing
}

func newRepairs(o *kept, f *flushing) *repairs {
	return &repairs{flush: f, tracker: corruption.New(corruption.Options{Node: o.Node, Group: o.Group, Name: o.Name,
		Incarnation: o.Incarnation, Tokens: &o.Tokens})}
}

func repairView(v *view) corruption.View {
	out := corruption.View{Segments: v.log.segments, FlushedTo: v.log.flushedTo.Index, Voters: len(v.log.conf().GetVoters()),
		Copying: v.copying, Closing: v.closing}
	for _, p := range v.log.raft.Peers() {
		if p.ID != v.o.Self && !p.Learner {
			out.Others = append(out.Others, p.ID)
		}
	}
	return out
}

func (x *repairs) restrict(v view) limits {
	v.damage, v.polls = x.tracker, v.polls || x.tracker.Any()
	return v.limits
}

func (x *repairs) handle(ctx actor.Context, v view, event any) outcome {
	t, start := x.tracker, false
	switch m := event.(type) {
	case *message.Tick:
		start = t.Tick(v.now)
	case *message.SegmentDamaged:
		if !segment.IsManifest(m.Damage.File) {
			if to := v.o.Node.Scrubber; to != nil {
				ctx.Send(to, m) // it remembers the finding across restarts
			}
			start = t.Damaged(ctx, repairView(&v), m.Damage)
		} else if x.flush.rewriteManifest(ctx, &v) { // the running node knows its content
			v.o.Node.Env.Log.Error("corrupt manifest; rewriting it",
				"partition", v.o.Name, "file", m.Damage.File, "error", m.Damage.What)
		}
	case *message.SegmentScrubbed:
		t.Sound(m.Segment.Base, m.Segment.Generation)
		if !v.cfg.Compact {
			t.Compare(ctx, repairView(&v), m)
		}
	case *message.SegmentChunk:
		start = t.Chunk(ctx, repairView(&v), m)
	case *message.SegmentMended:
		start = t.Mended(ctx, m)
	case *message.IndexRestored:
		if t.IndexRestored(m) {
			v.log.inSegments(&m.Result)
		}
	}
	if start && t.Start(ctx, repairView(&v)) {
		return renewSegments
	}
	return passed
}

func (x *repairs) advance(_ actor.Context, v view) bool {
	left := v.log.segments
	if v.gone {
		left = nil
	}
	x.tracker.ForgetRemoved(left)
	return !x.tracker.Unused()
}
