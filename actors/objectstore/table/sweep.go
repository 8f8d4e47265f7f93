package table

import (
	"context"
	"errors"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/iceberg"
)

// maxUnused is how many unused files a node keeps track of. Later sweeps find the rest.
const maxUnused = 100_000

// maxFailures is how many deletions the store may refuse, as for locked objects, before a sweep ends.
const maxFailures = 100

var errEnough = errors.New("enough")

// sweeper deletes files, one table at a time. What it was given stays unused when another node takes the table over.
type sweeper struct {
	*host
	turn semaphore
	held int // keys that wait for their deletion
}

// garbage is what a table at a committed version will never name.
type garbage struct {
	table *cluster.Table
	era   uint64   // of the fence; in another, the table may have another history
	keys  []string // metadata files first
	// dropped stands for all files of earlier generations.
	dropped bool
	more    bool // there was no room for all keys
}

// findUnused lists up to limit files that a committed version does not name.
func (d *directory) findUnused(g *garbage, t *iceberg.Table, limit int) error {
	named := map[string]bool{}
	if err := t.Names(func(name string) { named[name] = true }); err != nil {
		return err
	}
	var others []string
	err := d.walk(g.table, g.table.Dir()+iceberg.After(0), func(key string, f file) error {
		switch {
		case f.generation != g.table.Generation || f.version > g.table.Version:
			return errEnough
		case named[f.name], f.version == 0:
		case f.metadata && len(g.keys) < limit:
			g.keys = append(g.keys, key)
		case f.metadata: // the others wait until no metadata file can name them
			g.more, others = true, nil
			return errEnough
		case len(others) < limit:
			others = append(others, key)
		default:
			g.more = true
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	g.keys = slices.Concat(g.keys, others)
	return err
}

// remove deletes garbage after the delay. done says whether all of it is gone.
func (s *sweeper) remove(g *garbage, done func(bool)) {
	s.held += len(g.keys)
	finish := func(gone bool) {
		s.held -= len(g.keys)
		done(gone)
	}
	var wait func(found time.Duration)
	wait = func(found time.Duration) {
		cfg := s.node.Config().Tiering
		if left := found + cfg.DeleteDelay - s.now(); left > 0 { // the setting may change meanwhile
			s.box.After(min(left, time.Minute), func() { wait(found) })
			return
		}
		s.turn.acquire(func() {
			s.job(func(ctx context.Context) error { return s.delete(ctx, g) }, func(err error) {
				s.report(g.table, err)
				s.turn.release()
				finish(err == nil && !g.more)
			})
		})
	}
	wait(s.now())
}

func (s *sweeper) delete(ctx context.Context, g *garbage) error {
	var refusal error
	failures := 0
	remove := func(key string, f file) error {
		if s.image().Fence().Era() != g.era {
			return objectstore.ErrFenced
		}
		if err := s.objects.MayExpire(); err != nil {
			return errors.Join(objectstore.ErrFenced, err)
		}
		err := s.objects.Delete(ctx, key)
		if err == nil {
			s.deleted.Inc()
			return nil
		}
		refusal, failures = err, failures+1
		if f.metadata || failures >= maxFailures || errors.Is(err, objectstore.ErrUnavailable) {
			return err
		}
		return nil
	}
	for _, key := range g.keys {
		_, metadata, _ := iceberg.ParseName(key[len(g.table.Dir()):])
		if err := remove(key, file{metadata: metadata}); err != nil {
			return err
		}
	}
	if !g.dropped {
		return refusal
	}
	for _, metadata := range []bool{true, false} {
		err := s.directory(ctx, g.table).walk(g.table, "", func(key string, f file) error {
			switch {
			case f.generation >= g.table.Generation:
				return errEnough
			case f.metadata != metadata:
				return nil
			}
			return remove(key, f)
		})
		if err != nil && !errors.Is(err, errEnough) {
			return err
		}
	}
	return refusal
}

// report raises a condition if the store refuses deletions. The fence and outages have findings of their own.
func (s *sweeper) report(t *cluster.Table, err error) {
	const subject = cluster.TablesDir
	switch {
	case err == nil:
		s.node.Health.Conditions.Clear(health.SweepBlocked, subject)
	case errors.Is(err, objectstore.ErrFenced):
	case errors.Is(err, objectstore.ErrUnavailable):
		s.failures.Inc()
	default:
		s.failures.Inc()
		problem, advice := objectstore.SplitAdvice(err, "check the object store; the next sweep tries again")
		if s.node.Health.Conditions.Raise(health.SweepBlocked, health.Condition{Subject: subject,
			Problem: "unused files of the table of " + t.Name + " are not deleted: " + problem, Advice: advice}) {
			s.node.Env.Log.Warn("cannot delete unused table files; will retry", "topic", t.Name, "error", err)
		}
	}
}
