package replica

import (
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/replica/corruption"
	"chronik/actors/replica/tierleader"
	"chronik/wal"
)

// feature is something that only some partitions need, or only for a while. It gets the view by value, since a
// pointer would move every view to the heap.
type feature interface {
	// restrict returns the view's limits with its own. It changes nothing.
	restrict(v view) limits
	// handle gets ticks, the messages that the replica does not deal with alone, and events of the log.
	handle(ctx actor.Context, v view, event any) outcome
	// advance runs after each message, also while the replica is closing. It returns false to leave.
	advance(ctx actor.Context, v view) (needed bool)
}

// limits is what features ask of the replica's parts. It is zero for a plain partition.
type limits struct {
	readOnly bool // this cluster may neither add nor delete records
	mirrored bool // the log takes batches from a source
	adopting bool // the leader does not know yet where its log ends
	busy     bool // ticks are needed
	polls    bool // a tick is needed now and then

	minTerm wal.Term         // other replicas may have raised their terms to this one
	writes  feature          // handles an AppendBatch first while readOnly
	delay   *compactionDelay // applies while mirrored
	// These may be nil.
	pin     *pin
	uploads *tierleader.Leader
	damage  *corruption.Tracker
}

type outcome uint8

const (
	passed        outcome = iota
	taken                 // the feature answers the write
	renewSegments         // all segments are to be copied anew
)

// proposalsDropped is the event that Raft has dropped the queued proposals. A committed cmdMirror is another.
type proposalsDropped struct{}

// The features run in this order.
const (
	mirrorSlot = iota
	captureSlot
	tierSlot
	repairSlot
	slots
)

// features has nil for each one that is not in use.
type features [slots]feature

func (fs *features) all() []feature {
	if fs == nil {
		return nil
	}
	return fs[:]
}

// join returns a feature, which it creates with the parts that it needs if there is none.
func (r *Replica) join(slot int) feature {
	if r.features == nil {
		r.features = &features{}
	}
	f := &r.features[slot]
	switch {
	case *f != nil:
	case slot == mirrorSlot:
		m := &mirror{appender: &r.appends, raft: r.g}
		m.appends.mirror, m.writes.mirror, *f = m, m, m
	case slot == captureSlot:
		*f = &capture{flush: &r.flush}
	case slot == tierSlot:
		*f = &tiering{proposals: &r.appends.proposals, retention: &r.retention, flush: &r.flush}
	case slot == repairSlot:
		*f = &repairs{flush: &r.flush, tracker: corruption.New(corruption.Options{Node: r.o.Node, Group: r.o.Group,
			Name: r.o.Name, Incarnation: r.o.Incarnation, Tokens: &r.o.Tokens})}
	}
	return *f
}

// joinFeatures adds the features that the configs or the end of the log call for, when either has changed.
func (r *Replica) joinFeatures() {
	if r.log.end.Mirror != nil {
		r.join(mirrorSlot)
	}
	if r.cfg.Tier.Enabled || r.log.end.Tier != nil {
		r.join(tierSlot)
	}
}

// notify hands an event to all features, after adding the one that it is meant for.
func (r *Replica) notify(ctx actor.Context, event any) {
	switch event.(type) {
	case *message.AppendMirrored, *message.MirrorChanged, *mirrorChange:
		r.join(mirrorSlot)
	case *message.Capture:
		r.join(captureSlot)
	case *message.DescribeTier:
		r.join(tierSlot)
	case *message.SegmentDamaged, *message.SegmentScrubbed, *message.SegmentMended, *message.IndexRestored:
		r.join(repairSlot)
	}
	for _, f := range r.features.all() {
		if f != nil && f.handle(ctx, *r.view(), event) == renewSegments {
			r.renew(ctx)
		}
	}
}

func (r *Replica) advanceFeatures(ctx actor.Context) {
	for i, f := range r.features {
		if f != nil && !f.advance(ctx, *r.view()) {
			r.features[i] = nil
		}
	}
	if *r.features == (features{}) {
		r.features = nil
	}
}
