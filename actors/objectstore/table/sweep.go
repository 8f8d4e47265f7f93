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

// proof is a committed version that was the newest in the store while this cluster owned the prefix. No later version
// can name a file that is unused at this version, so the sweep may delete such files even if the coordinator changes.
type proof struct {
	table *cluster.Table
	era   uint64
}

// sweep lists a table's directory every object.store.sweep.interval.ms. It reports the files that are missing, and
// deletes the unused ones.
type sweep struct {
	*coordinator
	duty  *duty
	proof proof // the latest; it has no table before the first round

	census  census // belongs to the job
	running bool
	began   time.Duration
	due     time.Duration // of a sweep ahead of the interval
	timer   ask.Handle
}

func (c *coordinator) newSweep(d *duty) *sweep {
	s := &sweep{coordinator: c, duty: d, began: c.now(), due: c.now() + stalledAfter}
	s.schedule()
	return s
}

// offer takes a proof. The first one, a drop, an erasure and a repair do not wait for the interval.
func (s *sweep) offer(p proof) {
	last := s.proof
	s.proof = p
	first := last.table == nil || last.era != p.era || last.table.Generation != p.table.Generation
	if first || last.table.Progress.Rewrites.Task != p.table.Progress.Rewrites.Task {
		s.due = 0
		s.schedule()
	}
}

func (s *sweep) schedule() {
	s.timer.Cancel()
	if s.running || s.duty.ended {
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

// run needs no proof to find missing files, which may be the reason why no round has offered one.
func (s *sweep) run() {
	s.began, s.due = s.now(), never
	im := s.image()
	t := im.Tables[s.duty.id]
	d := &deletion{census: &s.census, pins: &s.pins, proof: proof{t, im.Fence().Era()},
		delay: s.node.Config().Tiering.DeleteDelay, due: never}
	d.proven = t != nil && s.proof.table != nil && s.proof.table.Source() == t.Source() && s.proof.era == d.era
	s.job(func(ctx context.Context) error {
		if t == nil || (t.Version == 0 && !t.Dropping) {
			*d.census = census{}
			return nil
		}
		d.directory = s.directory(ctx, t)
		return d.sweep()
	}, func(err error) {
		s.running = false
		s.due = min(s.due, d.due)
		if err != nil || len(s.census.lost) > 0 || !d.proven {
			s.due = min(s.due, s.now()+sweepRetry)
		}
		now := s.image().Tables[s.duty.id]
		if !s.duty.ended && t != nil && now != nil && now.Dir() == t.Dir() {
			s.reportMissing(t)
			s.report(t, err)
			if d.dropped {
				s.duty.sweptBelow, s.duty.checkAt = t.Generation, 0
				s.coordinator.schedule(s.duty)
			}
		}
		s.schedule()
		s.sweeping.release()
	})
}

func (s *sweep) reportMissing(t *cluster.Table) {
	lost := s.census.lost
	if len(lost) == 0 {
		s.node.Health.Conditions.Clear(health.TableFilesMissing, s.duty.subject)
		return
	}
	c := s.adviseRepair(health.Condition{Subject: s.duty.subject,
		Problem: fmt.Sprintf("files of the table of %s are missing or corrupt (%d), such as %s", t.Name, len(lost), lost[0])}, t)
	if s.node.Health.Conditions.Raise(health.TableFilesMissing, c) {
		s.node.Env.Log.Error("table files missing", "topic", t.Name, "error", c.Problem)
	}
}

// report raises a condition if files cannot be deleted. The fence, outages and restore points that never end have
// findings of their own.
func (s *sweep) report(t *cluster.Table, err error) {
	subject := cluster.TablesDir + s.duty.subject
	switch {
	case err == nil, len(s.census.lost) > 0:
		s.node.Health.Conditions.Clear(health.SweepBlocked, subject)
	case errors.Is(err, objectstore.ErrFenced), errors.Is(err, restorepoint.ErrUnderWay), errors.Is(err, errNoStore):
	case errors.Is(err, objectstore.ErrUnavailable):
		s.failures.Inc()
	default:
		s.failures.Inc()
		problem, advice := objectstore.SplitAdvice(err, "check the object store; the next sweep tries again")
		c := health.Condition{Subject: subject, Advice: advice,
			Problem: "unused files of the table of " + s.duty.subject + " are not deleted: " + problem}
		switch _, inTable := errors.AsType[*iceberg.FileError](err); {
		case errors.Is(err, errForeign):
			c = s.adviseForeign(c, t)
		case inTable && isLoss(err): // an older snapshot's file
			c = s.adviseRepair(c, t)
		}
		if s.node.Health.Conditions.Raise(health.SweepBlocked, c) {
			s.node.Env.Log.Warn("cannot delete unused table files; will retry", "topic", s.duty.subject, "error", err)
		}
	}
}

// deletesWithin returns how long a file that is unused now may stay. That is unknown while deletions are paused or fail.
func (s *sweep) deletesWithin(t *cluster.Table) (_ time.Duration, known bool) {
	holds := func(kind health.Kind, subject string) bool {
		return slices.ContainsFunc(s.node.Health.Conditions.Of(kind), func(c health.Condition) bool { return c.Subject == subject })
	}
	blocked := holds(health.SweepBlocked, cluster.TablesDir+s.duty.subject) || holds(health.TableFilesMissing, s.duty.subject)
	settings := s.node.Config().Tiering
	return settings.Sweep + 2*settings.DeleteDelay, !blocked && s.objects.MayExpire() == nil && t.Progress.Rewrites.Refill == nil
}
