package restorepoint

import (
	"context"
	"errors"

	"chronik/actors/objectstore"
)

// Unusable reports whether an error means that new work must do without an object. Unlike Damaged, it includes archived
// objects, so it never justifies giving up data.
func Unusable(err error) bool { return Damaged(err) || errors.Is(err, objectstore.ErrArchived) }

// storeFailed reports whether an error concerns the whole store, rather than one object.
func storeFailed(err error) bool {
	return objectstore.Retriable(err) && !errors.Is(err, objectstore.ErrArchived)
}

// Archived reports whether the point's manifest is offline.
func (e Entry) Archived() bool { return errors.Is(e.Err, objectstore.ErrArchived) }

// probe reads one byte, to find out whether an archived object is offline.
func probe(ctx context.Context, s objectstore.Store, key string) error {
	return s.ReadAt(ctx, key, make([]byte, 1), 0)
}

// statOnline is Stat, but returns ErrArchived for an offline object.
func statOnline(ctx context.Context, s objectstore.Store, key string) (objectstore.Object, error) {
	o, err := s.Stat(ctx, key)
	if err == nil && o.Archived {
		err = probe(ctx, s, key)
	}
	return o, err
}

// FindArchived returns an ErrArchived for each point that needs an offline object, and another error for each point that
// it could not check. It lists each directory once.
func FindArchived(ctx context.Context, open func(string) (objectstore.Store, error), h History) (map[string]error, error) {
	s, err := open("")
	if err != nil {
		return nil, err
	}
	n := Inventory{probing: true, sizes: map[directory]objectSizes{}}
	found := map[string]error{}
	for _, e := range h {
		m, err := Load(ctx, s, e.ID)
		if err == nil {
			_, err = n.check(ctx, open, m, false)
		}
		if errors.Is(err, objectstore.ErrUnavailable) {
			return nil, err
		}
		if err != nil {
			found[e.ID] = err
		}
	}
	return found, nil
}
