package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/wal"
)

const (
	// answerTime is how long a sweep waits for replicas to describe their objects. Late replicas are left to the next sweep.
	answerTime = 500 * time.Millisecond
	// checkEvery is how often the sweeper rereads its interval, and retries deletions that a restore point has blocked.
	checkEvery = 15 * time.Second
	// firstSweep bounds the delay of the first sweep, since the node may have started with an incomplete copy of the bucket.
	firstSweep = 30 * time.Second
	// A sweep counts as blocked after this many outages in a row, or when restore points have held it up for this long.
	blockedFailures, blockedAfter = 3, 6 * time.Hour
)

// The subjects of health.SweepBlocked.
const byFence, byFailure = "copy", ""

var errHeldUp = fmt.Errorf("%w; wait until it ends, which can take days for a first backup (see "+
	"`chronik-server cluster tasks`). If points follow each other without a pause, raise backup.interval.ms", restorepoint.ErrUnderWay)

// Sweeper is the actor that deletes unused objects. Each node deletes those of the partitions that it leads, and the
// leader of the metadata those of deleted topics and restore points.
type Sweeper struct {
	node      *actors.Node
	box       *ask.Box
	sweep     *sweep
	missing   missing
	evidence  *evidence     // non-nil while replies are being collected
	began     time.Duration // when the last listing began
	listed    bool          // a listing has begun since the node started
	heldUp    bool          // a restore point in progress blocked the last sweep
	failed    int           // consecutive failed sweeps
	succeeded time.Duration
	recorded  string // the last deleted topic that has a tombstone, or needs none

	lagObjects, lagBytes      *metrics.Gauge
	deleted, sweeps, failures *metrics.Counter
}

// NewSweeper returns the producer of the sweeper.
func NewSweeper(node *actors.Node) func() actor.Actor {
	m, box := node.Metrics, node.NewBox()
	s := &Sweeper{node: node, box: box, sweep: newSweep(node.Env.Objects, node.Env.Clock),
		missing:    missing{node: node, box: box, of: map[wal.GroupID]*missingObjects{}, raised: map[wal.GroupID]string{}},
		lagObjects: m.GetOrCreateGauge("chronik_tier_delete_lag_objects", nil),
		lagBytes:   m.GetOrCreateGauge("chronik_tier_delete_lag_bytes", nil),
		deleted:    m.GetOrCreateCounter("chronik_tier_deleted_objects_total"),
		sweeps:     m.GetOrCreateCounter("chronik_tier_sweeps_total"),
		failures:   m.GetOrCreateCounter("chronik_tier_sweep_errors_total")}
	return func() actor.Actor { return s }
}

// Receive implements actor.Actor.
func (s *Sweeper) Receive(ctx actor.Context) {
	s.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *actor.Started:
		s.began = s.node.Env.Clock.Monotonic()
		s.succeeded = s.began
		s.wait()
	case *message.TierDescribed:
		s.missing.described(m)
		if g := wal.GroupID(m.Token); s.evidence != nil {
			s.evidence.partitions[g] = partition{m.State, m.LogStart, s.leads(g), m.LogEnd}
		}
	}
}

func (s *Sweeper) leads(g wal.GroupID) bool { return leads(s.node, g) }

func leads(node *actors.Node, g wal.GroupID) bool {
	return node.View.Leader(g).Leader == node.View.NodeID
}

// interval returns the time between the last listing and the next.
func (s *Sweeper) interval() time.Duration {
	switch every := s.node.Config().Tiering.Sweep; {
	case s.missing.outdated:
		return 0
	case !s.listed:
		return min(every, firstSweep)
	default:
		return every
	}
}

func (s *Sweeper) wait() {
	s.box.After(min(checkEvery, s.node.Config().Tiering.Sweep), s.recordDeletions)
}

// recordDeletions writes tombstones without waiting for a sweep, and then continues the check.
func (s *Sweeper) recordDeletions() {
	objects := s.node.Env.Objects
	topics := recentDeletions(s.node.View.Image().DeletedTopics, s.recorded)
	if len(topics) == 0 || !s.leads(wal.MetaGroup) || !objects.Owned() {
		s.check()
		return
	}
	objects.Go(objectstore.Control, func(ctx context.Context) {
		err := recordDeletions(ctx, objects, topics)
		s.box.Post(func() {
			if err == nil { // the sweep reports a lasting failure
				s.recorded = topics[len(topics)-1]
			}
			s.check()
		})
	})
}

func (s *Sweeper) check() {
	err := s.node.Env.Objects.MayExpire()
	// A cluster that may not write at all has a finding of its own, and nothing to sweep.
	if store := s.node.Health.ObjectStore.Load(); errors.Is(err, objectstore.ErrFenced) && store.Writable {
		s.blocked(byFence, err)
	} else {
		s.node.Health.Conditions.Clear(health.SweepBlocked, byFence)
	}
	if errors.Is(err, objectstore.ErrFenced) { // another copy of the cluster may need them
		s.sweep.strays, s.sweep.reported = nil, nil
		s.node.Health.Conditions.Replace(health.ObjectUnexplained)
	}
	switch now := s.node.Env.Clock.Monotonic(); {
	case err != nil:
		s.wait()
	case now-s.began >= s.interval() && s.node.Env.Objects.Owned():
		s.began, s.listed = now, true
		s.missing.outdated = false
		s.gather()
	case s.heldUp:
		s.run(nil)
	default:
		s.wait()
	}
}

// gather collects the tier state of all local replicas, except those of internal topics, and then starts a sweep.
func (s *Sweeper) gather() {
	ctx, im := s.box.Context(), s.node.View.Image()
	s.evidence = &evidence{image: im, partitions: map[wal.GroupID]partition{}, leadsMeta: s.leads(wal.MetaGroup)}
	for _, g := range slices.Sorted(maps.Keys(im.ByGroup)) {
		if pid := s.node.View.Replica(g); pid != nil && !im.ByGroup[g].Topic.Internal {
			ctx.Send(pid, &message.DescribeTier{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: uint64(g)}})
		}
	}
	s.box.After(answerTime, func() {
		s.run(s.evidence)
		s.evidence = nil
	})
}

// run starts a job. If e is nil, the job skips the listing of tiered objects, and retries the pending deletions.
func (s *Sweeper) run(e *evidence) {
	sweep := s.sweep
	delay, leadsMeta := s.node.Config().Tiering.DeleteDelay, s.leads(wal.MetaGroup)
	s.node.Env.Objects.Go(objectstore.Control, func(ctx context.Context) {
		var err, tombstoneErr, presenceErr error
		var found map[wal.GroupID]*missingObjects
		if e == nil {
			err = restorepoint.CheckIdle(ctx, sweep.objects) // saves listing all packs at each retry
		} else {
			err = sweep.list(ctx, e)
			if err == nil {
				found, presenceErr = sweep.presence.finish(ctx, sweep.objects, e)
			}
			if err == nil && leadsMeta { // a store that is full must still be swept
				tombstoneErr = sweep.topics.store(ctx, sweep.objects)
			}
		}
		if err == nil {
			err = sweep.remove(ctx, delay)
		}
		if (err == nil || errors.Is(err, objectstore.ErrDenied)) && leadsMeta {
			err = cmp.Or(err, sweep.removeBackups(ctx))
		}
		s.box.Post(func() {
			if found != nil {
				s.missing.update(found)
			}
			s.record(cmp.Or(err, tombstoneErr, presenceErr))
			s.wait()
		})
	})
}

func (s *Sweeper) record(err error) {
	objects, bytes := s.sweep.lag()
	s.lagObjects.Set(float64(objects))
	s.lagBytes.Set(float64(bytes))
	s.deleted.Add(s.sweep.deleted)
	s.sweep.deleted, s.heldUp = 0, errors.Is(err, restorepoint.ErrUnderWay)
	reported := slices.Clip(s.sweep.reported)
	if ids := s.sweep.needs.Orphans(); len(ids) > 0 && s.leads(wal.MetaGroup) {
		reported = append(reported, orphanedPoints(ids))
	}
	s.node.Health.Conditions.Replace(health.ObjectUnexplained, reported...)
	switch now := s.node.Env.Clock.Monotonic(); {
	case err == nil:
		s.sweeps.Inc()
		s.failed, s.succeeded = 0, now
		s.node.Health.Conditions.Clear(health.SweepBlocked, byFailure)
	case s.heldUp && now-s.succeeded >= blockedAfter+s.node.Config().Tiering.Sweep:
		s.blocked(byFailure, errHeldUp)
	case !s.heldUp && !errors.Is(err, context.Canceled) && !errors.Is(err, objectstore.ErrFenced):
		s.failures.Inc()
		s.failed++
		s.node.Env.Log.Warn("cannot delete unused objects; will retry", "error", err)
		if s.failed >= blockedFailures || !errors.Is(err, objectstore.ErrUnavailable) {
			s.blocked(byFailure, err)
		}
	}
}

func (s *Sweeper) blocked(subject string, err error) {
	problem, advice := objectstore.SplitAdvice(err, "check the object store; the next sweep tries again")
	c := health.Condition{Subject: subject, Problem: "expired objects are not deleted: " + problem, Advice: advice}
	if s.node.Health.Conditions.Raise(health.SweepBlocked, c) {
		s.node.Env.Log.Warn("object sweep blocked", "error", err)
	}
}
