package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/objectstore"
	"chronik/actors/restorepoint"
)

const maxAttempts = 5

// run takes one restore point.
type run struct {
	*host
	id        string
	scheduled bool
	full      bool
	done      func(*restorepoint.Manifest, error)

	key      *restorepoint.Key
	base     []restorepoint.Blob
	attempts int
	failure  error // of the last attempt
	uploaded int64 // by earlier attempts
	cut      *cut  // nil between attempts
	writing  bool  // the manifest is being written
	aborted  error
}

func (r *run) start() {
	r.id = restorepoint.NewID(r.node.Env.Clock.Now(), uint16(r.tokens(1)>>10))
	keyFile := r.node.Config().Backup.KeyFile
	var key *restorepoint.Key
	var base []restorepoint.Blob
	r.job(objectstore.Control, func(ctx context.Context) (err error) {
		if key, err = restorepoint.ReadKey(r.node.Env.ReadFile, keyFile); err != nil {
			return err
		}
		return persist(ctx, r.objects, func() error {
			if err := restorepoint.Mark(ctx, r.objects, r.id); err != nil || r.full {
				return err
			}
			m, err := restorepoint.Find(ctx, r.objects, time.Time{})
			if err == nil {
				base = m.Parts
			} else if objectstore.Retriable(err) {
				return err
			}
			return nil // there is nothing to build on
		})
	}, func(err error) {
		if r.key, r.base = key, base; err != nil {
			r.finish(nil, err)
		} else {
			r.attempt()
		}
	})
}

// abort ends the run as soon as possible.
func (r *run) abort(why error) {
	if r.aborted = why; r.cut != nil {
		r.cut.end(why)
	}
}

func (r *run) attempt() {
	if r.aborted != nil {
		r.finish(nil, r.aborted)
		return
	}
	r.attempts++
	r.cut = &cut{host: r.host, id: r.tokens(1), point: r.id, base: r.base, done: r.attempted}
	r.cut.start()
}

func (r *run) attempted(err error) {
	c := r.cut
	r.cut, r.failure = nil, err
	m := &restorepoint.Manifest{ID: r.id, Time: c.time.UTC(), Scheduled: r.scheduled, Pause: c.pause}
	for _, id := range slices.Sorted(maps.Keys(c.uploads)) {
		a := c.uploads[id]
		if r.uploaded += a.Uploaded; a.Part != nil {
			m.Parts, m.Partitions, m.Bytes = append(m.Parts, *a.Part), m.Partitions+a.Partitions, m.Bytes+a.Bytes
		}
	}
	switch m.Uploaded = r.uploaded; {
	case err == nil:
		slices.Sort(c.committing)
		r.commit(m, c.image, &restorepoint.Catalog{Committing: c.committing})
	case r.aborted != nil:
		r.finish(nil, r.aborted)
	case r.attempts == maxAttempts:
		r.finish(nil, fmt.Errorf("%d attempts failed; the last: %w", r.attempts, err))
	default:
		r.node.Env.Log.Info("restore point attempt failed; retrying", "point", r.id, "error", err)
		r.base = slices.Concat(r.base, m.Parts)
		r.after(time.Duration(r.attempts)*tickEvery, r.attempt)
	}
}

// describe adds the metadata to a manifest and its catalog.
func describe(m *restorepoint.Manifest, c *restorepoint.Catalog, im *cluster.Image, key *restorepoint.Key) {
	m.ClusterID, m.Topics = im.ClusterID, len(im.Topics)
	for _, name := range slices.Sorted(maps.Keys(im.Topics)) {
		t := im.Topics[name]
		replicas, _ := t.Partitions[0].Aim()
		c.Topics = append(c.Topics, restorepoint.Topic{Name: name, ID: t.ID, Internal: t.Internal, Configs: t.Configs,
			Partitions: int32(len(t.Partitions)), ReplicationFactor: int16(len(replicas))})
	}
	whole, public, credentials := metadata.Export(im)
	switch c.Public = public; {
	case len(credentials) == 0:
	case key == nil:
		m.Omitted = credentials
	default:
		c.Sealed, m.KeyID = key.Seal(whole, m.ID), key.ID()
	}
}

// commit writes the catalog, and then the manifest.
func (r *run) commit(m *restorepoint.Manifest, im *cluster.Image, c *restorepoint.Catalog) {
	r.writing = true
	undecided := false // the manifest may appear although its request has failed
	r.job(objectstore.Control, func(ctx context.Context) error {
		describe(m, c, im, r.key)
		return persist(ctx, r.objects, func() (err error) {
			if m.Catalog, err = c.Write(ctx, r.objects, r.id); err != nil {
				return err
			}
			_, err = r.objects.Stat(ctx, restorepoint.PendingDir+r.id)
			if errors.Is(err, objectstore.ErrNotFound) {
				return errors.New("its marker was removed, so its objects may have been deleted")
			} else if err != nil {
				return err
			}
			err = m.Commit(ctx, r.objects)
			undecided = undecided || err != nil
			return err
		})
	}, func(err error) {
		switch {
		case !undecided && err == nil:
			r.finish(m, nil)
		// The marker stays, and protects the objects until it is removed as dead. That holds after a successful retry,
		// too: the first request could bring the point back after its deletion.
		case err == nil:
			r.done(m, nil)
		case undecided:
			r.done(nil, fmt.Errorf("cannot write the manifest: %w", err))
		default:
			r.finish(nil, err)
		}
	})
}

// finish removes the marker. If that fails, it is removed later as dead.
func (r *run) finish(m *restorepoint.Manifest, outcome error) {
	r.job(objectstore.Control, func(ctx context.Context) error {
		return restorepoint.Unmark(ctx, r.objects, r.id)
	}, func(error) { r.done(m, outcome) })
}

// progress describes how far the run is.
func (r *run) progress(t *Task) {
	t.Phase, t.Uploaded = "taking the cut", r.uploaded
	if r.failure != nil {
		t.Retrying = r.failure.Error()
	}
	switch c := r.cut; {
	case r.writing:
		t.Phase = "writing the manifest"
	case c != nil && len(c.uploads) > 0:
		t.Phase, t.Total = "uploading", int64(len(c.image.ByGroup))
		for _, a := range c.uploads {
			t.Done, t.Uploaded = t.Done+int64(a.Partitions), t.Uploaded+a.Uploaded
		}
	}
}
