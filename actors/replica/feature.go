package replica

import (
	"math"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/replica/corruption"
	"chronik/actors/replica/tierleader"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// feature is an optional part of a replica, which only some partitions need, or only for a while. Its methods get the view
// by value, since a pointer would make every view escape to the heap.
type feature interface {
	// restrict returns the view's limits with the feature's own added. It runs for every view, so it must not mutate or
	// allocate.
	restrict(v view) limits
	// handle gets ticks, the messages that the replica does not deal with alone, and events of the log.
	handle(ctx actor.Context, v view, event any) outcome
	// advance runs after each message, also while the replica is closing. It returns false to remove the feature.
	advance(ctx actor.Context, v view) (needed bool)
}

// limits holds the restrictions that features impose on the rest of the replica. It is zero for a plain partition.
type limits struct {
	readOnly bool // this cluster may neither add nor delete records
	mirrored bool // the log is copied from a mirror's source
	adopting bool // the leader does not know yet where its log ends
	busy     bool // ticks are needed
	polls    bool // a tick is needed now and then

	minTerm wal.Term         // other replicas may have raised their terms to this one
	writes  feature          // handles an AppendBatch first while readOnly
	delay   *compactionDelay // applies while mirrored
	// These may be nil.
	delivery *delayState // committed
	delayer  *delivery
	pin      *pin
	uploads  *tierleader.Leader
	damage   *corruption.Tracker
	// neededFrom backs view.firstNeeded. It is a function because the look-up is too slow for every view.
	neededFrom func(*kept) kafka.Offset
}

// firstNeeded returns the first offset that a feature has yet to read, or the largest offset.
func (v *view) firstNeeded() kafka.Offset {
	if v.neededFrom == nil {
		return math.MaxInt64
	}
	return v.neededFrom(v.o)
}

// outcome tells the replica what to do after a feature has handled an event.
type outcome uint8

const (
	passed        outcome = iota
	taken                 // the feature answers the write
	renewSegments         // all segments are to be copied anew
)

// proposalsDropped is the event sent to features when Raft has dropped the queued proposals. A committed cmdMirror is sent
// as a *mirrorChange.
type proposalsDropped struct{}

// features holds a replica's features. Those not in use are zero.
type features struct {
	mirror   *mirror
	capture  *capture
	tiering  tiering // no allocation, since all of a node's replicas may be tiered
	repairs  *repairs
	delivery *delivery
	table    bool
}

// all returns the features in the order in which they run, with nil for each one that is not in use.
func (fs *features) all() (all [6]feature) {
	if fs.mirror != nil {
		all[0] = fs.mirror
	}
	if fs.capture != nil {
		all[1] = fs.capture
	}
	if fs.tiering != (tiering{}) {
		all[2] = &fs.tiering
	}
	if fs.repairs != nil {
		all[3] = fs.repairs
	}
	if fs.delivery != nil {
		all[4] = fs.delivery
	}
	if fs.table {
		all[5] = table{}
	}
	return all
}

func (r *Replica) joinMirror() *mirror {
	if r.features.mirror == nil {
		m := &mirror{appender: &r.appends, raft: r.g}
		m.appends.mirror, m.writes.mirror = m, m
		r.features.mirror = m
	}
	return r.features.mirror
}

func (r *Replica) joinTiering() {
	x := &r.features.tiering
	x.proposals = &r.appends.proposals
	x.retention = &r.retention
	x.flush = &r.flush
}

func (r *Replica) joinDelivery() *delivery {
	if r.features.delivery == nil {
		r.features.delivery = &delivery{proposals: &r.appends.proposals, box: r.o.Node.NewBox()}
	}
	return r.features.delivery
}

// joinFeatures adds the features that the configs or the end of the log call for, when either has changed.
func (r *Replica) joinFeatures() {
	if r.log.end.Mirror != nil {
		r.joinMirror()
	}
	if r.cfg.Tier.Enabled || r.log.end.Tier != nil {
		r.joinTiering()
	}
	if r.cfg.DelayMs > 0 || r.log.end.Delay != nil || r.log.flushed.Delay != nil {
		r.joinDelivery()
	}
	if r.cfg.Table.Enabled {
		r.features.table = true
	}
}

// notify hands an event to all features, after adding the one that it is meant for.
func (r *Replica) notify(ctx actor.Context, event any) {
	switch fs := &r.features; event.(type) {
	case *message.AppendMirrored, *message.MirrorChanged, *mirrorChange:
		r.joinMirror()
	case *message.Capture:
		if fs.capture == nil {
			fs.capture = &capture{flush: &r.flush}
		}
	case *message.DescribeTier:
		r.joinTiering()
	case *message.SegmentDamaged, *message.SegmentScrubbed, *message.SegmentMended, *message.IndexRestored:
		if fs.repairs == nil {
			fs.repairs = newRepairs(&r.o, &r.flush)
		}
	}
	for _, f := range r.features.all() {
		if f != nil && f.handle(ctx, *r.view(), event) == renewSegments {
			r.renew(ctx)
		}
	}
}

func (r *Replica) advanceFeatures(ctx actor.Context) {
	for _, f := range r.features.all() {
		if f == nil || f.advance(ctx, *r.view()) {
			continue
		}
		switch f.(type) { // a mirror never leaves
		case *capture:
			r.features.capture = nil
		case *tiering:
			r.features.tiering = tiering{}
		case *repairs:
			r.features.repairs = nil
		case *delivery:
			r.features.delivery = nil
		case table:
			r.features.table = false
		}
	}
}
