package table

import (
	"context"
	"errors"
	"time"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/iceberg"
)

// maxFailures is how many deletions the store may refuse, as for locked objects, before a sweep ends.
const maxFailures = 100

var errEndOfRange = errors.New("end of the range")

// proof is a committed state of a table, beyond which the store had nothing in an era of the fence. The files that it
// does not need stay unused, whoever coordinates the table later.
type proof struct {
	table *cluster.Table
	era   uint64
}

// sweep deletes one kind of a table's unused files, object.store.delete.delay.ms after it was given the proof.
type sweep struct {
	*coordinator
	duty   *duty
	remove func(*deletion) error
	// pause returns the least time between two sweeps.
	pause  func() time.Duration
	swept  func(proof)
	atOnce bool // without the delay

	last, next proof // next has no table if there is nothing new
	files      string
	running    bool
	timer      ask.Handle
}

// newSweeps returns the sweeps of what a table's snapshots no longer name, and of its dropped generations.
func (c *coordinator) newSweeps(d *duty) (expired, dropped *sweep) {
	interval := func() time.Duration { return c.node.Config().Tiering.Sweep }
	expired = &sweep{coordinator: c, duty: d, remove: (*deletion).unnamed, pause: interval, swept: func(proof) {}}
	dropped = &sweep{coordinator: c, duty: d, remove: (*deletion).earlierGenerations,
		atOnce: c.inDataDir(), // a drop is how an operator frees that disk
		pause:  func() time.Duration { return min(interval(), lastRetry) },
		swept: func(p proof) {
			d.sweptBelow, d.checkAt = p.table.Generation, 0
			c.schedule(d)
		}}
	return expired, dropped
}

// offer takes a proof, unless the last one was about the same files in the same era.
func (s *sweep) offer(p proof, files string) {
	if files != s.files || p.era != s.last.era {
		s.last, s.next, s.files = p, p, files
		s.start()
	}
}

func (s *sweep) start() {
	if s.running || s.timer.Pending() || s.next.table == nil || s.duty.ended {
		return
	}
	p := s.next
	s.next, s.running = proof{}, true
	s.await(p, s.now())
}

func (s *sweep) await(p proof, since time.Duration) {
	if left := since + s.node.Config().Tiering.DeleteDelay - s.now(); left > 0 && !s.atOnce {
		s.box.After(min(left, time.Minute), func() { s.await(p, since) }) // the setting may change meanwhile
		return
	}
	s.sweeping.acquire(s.now(), func() {
		s.job(func(ctx context.Context) error {
			d := &deletion{directory: s.directory(ctx, p.table), proof: p}
			if err := d.allowed(); err != nil {
				return err
			}
			return s.remove(d)
		}, func(err error) {
			s.running = false
			s.timer = s.box.After(max(since+s.pause()-s.now(), firstRetry), s.start)
			if err == nil {
				s.swept(p)
			} else if s.next.table == nil {
				s.next = s.last
			}
			s.report(err)
			s.sweeping.release()
		})
	})
}

// report raises a condition if files cannot be deleted. The fence and outages have findings of their own.
func (s *sweep) report(err error) {
	subject := cluster.TablesDir + s.duty.subject
	switch {
	case s.duty.ended, errors.Is(err, objectstore.ErrFenced): // the next coordinator may have swept further
	case err == nil:
		s.node.Health.Conditions.Clear(health.SweepBlocked, subject)
	case errors.Is(err, objectstore.ErrUnavailable):
		s.failures.Inc()
	default:
		s.failures.Inc()
		problem, advice := objectstore.SplitAdvice(err, "check the object store; the next sweep tries again")
		if s.node.Health.Conditions.Raise(health.SweepBlocked, health.Condition{Subject: subject,
			Problem: "unused files of the table of " + s.duty.subject + " are not deleted: " + problem, Advice: advice}) {
			s.node.Env.Log.Warn("cannot delete unused table files; will retry", "topic", s.duty.subject, "error", err)
		}
	}
}

// deletion is the blocking part of a sweep.
type deletion struct {
	*directory
	proof
	refusals int
	refusal  error
}

// unnamed deletes the files up to the proof's version that none of its snapshots names.
func (d *deletion) unnamed() error {
	t, err := iceberg.Open(d.directory, d.table.Metadata)
	if err != nil {
		return err
	}
	named := map[string]bool{}
	if err := t.Names(func(name string) { named[name] = true }); err != nil {
		return err
	}
	return d.deleteAll(d.table.Dir()+iceberg.After(0),
		func(f file) bool { return f.generation != d.table.Generation || f.version > d.table.Version },
		func(f file) bool { return f.version > 0 && !named[f.name] })
}

func (d *deletion) earlierGenerations() error {
	return d.deleteAll("", func(f file) bool { return f.generation >= d.table.Generation }, func(file) bool { return true })
}

// deleteAll deletes the unused files of a range. The metadata files go first, so that each one left is a whole table.
func (d *deletion) deleteAll(after string, beyond, unused func(file) bool) error {
	for _, metadata := range []bool{true, false} {
		err := d.walk(d.table, after, func(key string, f file) error {
			switch {
			case beyond(f):
				return errEndOfRange
			case f.metadata != metadata || !unused(f):
				return nil
			}
			return d.delete(key, f)
		})
		if err != nil && !errors.Is(err, errEndOfRange) {
			return err
		}
	}
	return d.refusal
}

// allowed fails after a takeover, when the table may have adopted another history.
func (d *deletion) allowed() error {
	if d.image().Fence().Era() != d.era {
		return objectstore.ErrFenced
	}
	if err := d.objects.MayExpire(); err != nil {
		return errors.Join(objectstore.ErrFenced, err)
	}
	return nil
}

func (d *deletion) delete(key string, f file) error {
	if err := d.allowed(); err != nil {
		return err
	}
	err := d.objects.Delete(d.ctx, key)
	if err == nil {
		d.deleted.Inc()
		return nil
	}
	d.refusal = err
	d.refusals++
	if f.metadata || d.refusals >= maxFailures || errors.Is(err, objectstore.ErrUnavailable) {
		return err
	}
	return nil
}
