package table

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg"
)

// sweepRetry bounds the pause after a sweep that was held up or has found a fault.
const sweepRetry = time.Minute

// verifiedVersion is a committed version that a round found to be the newest in the store while this cluster owned the
// prefix. No later version can reference a file that is unused at this version, so the sweep may delete such files even if
// the coordinator changes.
type verifiedVersion struct {
	table *cluster.Table
	era   uint64
}

// sweep lists a table's directory every object.store.sweep.interval.ms. It reports the files that are missing, and
// deletes the unused ones.
type sweep struct {
	*coordinator
	tracked *trackedTable
	latest  verifiedVersion // its table is nil before the first round

	inventory inventory // owned by the job while it runs
	running   bool
	began     time.Duration
	due       time.Duration // when to sweep, if earlier than the regular interval
	timer     ask.Handle
}

func (c *coordinator) newSweep(d *trackedTable) *sweep {
	s := &sweep{coordinator: c, tracked: d, began: c.now(), due: c.now() + stalledAfter}
	s.schedule()
	return s
}

// offer records the latest verified version. It triggers an early sweep for the first version, and after a takeover, a drop,
// an erasure or a repair.
func (s *sweep) offer(p verifiedVersion) {
	last := s.latest
	s.latest = p
	first := last.table == nil || last.era != p.era || last.table.Generation != p.table.Generation
	if first || last.table.Progress.Rewrites.Task != p.table.Progress.Rewrites.Task {
		s.due = 0
		s.schedule()
	}
}

func (s *sweep) schedule() {
	s.timer.Cancel()
	if s.running || s.tracked.ended {
		return
	}
	left := max(min(s.due-s.began, s.node.Config().Tiering.Sweep), firstRetry) - (s.now() - s.began)
	if left > 0 {
		s.timer = s.box.After(min(left, time.Minute), s.schedule) // the setting may change meanwhile
		return
	}
	s.running = true
	s.sweeping.acquire(s.now(), s.run)
}

// run performs one sweep. Without a verified version it deletes nothing, but still looks for missing files, which may be why
// no round has verified one.
func (s *sweep) run() {
	s.began, s.due = s.now(), never
	im := s.image()
	t := im.Tables[s.tracked.id]
	d := &sweepJob{inventory: &s.inventory, pins: &s.pins, verifiedVersion: verifiedVersion{t, im.Fence().Era()},
		delay: s.node.Config().Tiering.DeleteDelay, due: never}
	d.verified = t != nil && s.latest.table != nil && s.latest.table.Source() == t.Source() && s.latest.era == d.era
	s.job(func(ctx context.Context) error {
		if t == nil || (t.Version == 0 && !t.Dropping) {
			*d.inventory = inventory{}
			return nil
		}
		d.directory = s.directory(ctx, t)
		return d.sweep()
	}, func(err error) {
		s.running = false
		s.due = min(s.due, d.due)
		if err != nil || len(s.inventory.lost) > 0 || !d.verified {
			s.due = min(s.due, s.now()+sweepRetry)
		}
		now := s.image().Tables[s.tracked.id]
		if !s.tracked.ended && t != nil && now != nil && now.Dir() == t.Dir() {
			s.reportMissing(t)
			s.report(t, err)
			if d.dropped {
				s.tracked.sweptBelow, s.tracked.checkAt = t.Generation, 0
				s.coordinator.schedule(s.tracked)
			}
		}
		s.schedule()
		s.sweeping.release()
	})
}

func (s *sweep) reportMissing(t *cluster.Table) {
	lost := s.inventory.lost
	if len(lost) == 0 {
		s.node.Health.Conditions.Clear(health.TableFilesMissing, s.tracked.subject)
		return
	}
	c := s.adviseRepair(health.Condition{Subject: s.tracked.subject,
		Problem: fmt.Sprintf("files of the table of %s are missing or corrupt (%d), such as %s", t.Name, len(lost), lost[0])}, t)
	if s.node.Health.Conditions.Raise(health.TableFilesMissing, c) {
		s.node.Env.Log.Error("table files missing", "topic", t.Name, "error", c.Problem)
	}
}

// report raises a condition if files cannot be deleted. The fence, outages and restore points that never end have
// findings of their own.
func (s *sweep) report(t *cluster.Table, err error) {
	subject := cluster.TablesDir + s.tracked.subject
	switch {
	case err == nil, len(s.inventory.lost) > 0:
		s.node.Health.Conditions.Clear(health.SweepBlocked, subject)
	case errors.Is(err, objectstore.ErrFenced), errors.Is(err, restorepoint.ErrUnderWay), errors.Is(err, errNoStore):
	case errors.Is(err, objectstore.ErrUnavailable):
		s.failures.Inc()
	default:
		s.failures.Inc()
		problem, advice := objectstore.SplitAdvice(err, "check the object store; the next sweep tries again")
		c := health.Condition{Subject: subject, Advice: advice,
			Problem: "unused files of the table of " + s.tracked.subject + " are not deleted: " + problem}
		switch _, inTable := errors.AsType[*iceberg.FileError](err); {
		case errors.Is(err, errForeign):
			c = s.adviseForeign(c, t)
		case inTable && isLoss(err): // an older snapshot's file
			c = s.adviseRepair(c, t)
		}
		if s.node.Health.Conditions.Raise(health.SweepBlocked, c) {
			s.node.Env.Log.Warn("cannot delete unused table files; will retry", "topic", s.tracked.subject, "error", err)
		}
	}
}

// deletesWithin returns how long a file that is unused now may stay. That is unknown while deletions are paused or fail.
func (s *sweep) deletesWithin(t *cluster.Table) (_ time.Duration, known bool) {
	holds := func(kind health.Kind, subject string) bool {
		return slices.ContainsFunc(s.node.Health.Conditions.Of(kind), func(c health.Condition) bool { return c.Subject == subject })
	}
	blocked := holds(health.SweepBlocked, cluster.TablesDir+s.tracked.subject) || holds(health.TableFilesMissing, s.tracked.subject)
	settings := s.node.Config().Tiering
	return settings.Sweep + 2*settings.DeleteDelay, !blocked && s.objects.MayExpire() == nil && t.Progress.Rewrites.Refill == nil
}
