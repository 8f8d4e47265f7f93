package restorepoint

import (
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"chronik/actors/objectstore"
)

var blobName = regexp.MustCompile(`^(catalog|part|pack|progress)-[0-9a-f]+$`)

// blobs maps a point's id to the keys of the catalogs, parts, packs and progress records that it wrote.
type blobs map[string][]string

func listBlobs(ctx context.Context, s objectstore.Store, prefix string) (blobs, error) {
	found := blobs{}
	return found, objectstore.Walk(ctx, s, prefix, func(o objectstore.Object) error {
		id, name, _ := strings.Cut(strings.TrimPrefix(o.Key, DataDir), "/")
		if CheckID(id) == nil && blobName.MatchString(name) {
			found[id] = append(found[id], o.Key)
		}
		return nil
	})
}

func (b blobs) of(id, kind string) []string {
	prefix := DataDir + id + "/" + kind
	return slices.DeleteFunc(slices.Clone(b[id]), func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

// each visits the intact parts or catalogs of a point that has no manifest. The hashes in their keys verify them.
func (b blobs) each(ctx context.Context, s objectstore.Store, id, kind string, visit func(Blob) error) error {
	for _, key := range b.of(id, kind) {
		data, err := s.Get(ctx, key, maxBlob)
		if blob := blobOf(id, kind, data); err == nil && blob.Key == key {
			err = visit(blob)
		}
		if err != nil && !Damaged(err) {
			return err
		}
	}
	return nil
}

// Sweep deletes the catalogs, parts and packs that no point needs, if a manifest or a tombstone accounts for them.
// It leaves objects with other names alone.
func (n *Needs) Sweep(ctx context.Context, s objectstore.Store) (deleted int, err error) {
	n.valid = false
	copies, err := listIDs(ctx, s, CopiesDir)
	if err != nil {
		return 0, err
	}
	verdicts, err := ReadVerdicts(ctx, s)
	if err != nil {
		return 0, err
	}
	l, err := list(ctx, s)
	if err == nil {
		err = n.update(ctx, s, l)
	}
	if err != nil {
		return 0, err
	}
	keys, orphans, err := n.unused(ctx, s, l)
	if err != nil {
		return 0, err
	}
	orphans = slices.Concat(orphans, l.lost(), slices.DeleteFunc(slices.Clone(copies), l.explains))
	n.orphans = slices.Compact(slices.Sorted(slices.Values(orphans)))
	for _, id := range copies {
		if slices.Contains(l.deleted, id) && !slices.Contains(l.points, id) { // it was stored late
			keys = slices.Insert(keys, 0, CopiesDir+id)
		}
	}
	if len(l.points) == 0 {
		versions, err := ledgerVersions(ctx, s)
		if err != nil {
			return 0, err
		}
		keys = append(keys, versions...)
	}
	for _, key := range keys {
		if err := s.Delete(ctx, key); err != nil {
			return deleted, err
		}
		deleted++
	}
	if err := verdicts.removeObsolete(ctx, s, l); err != nil {
		return deleted, err
	}
	return deleted, removeTombstones(ctx, s, l)
}

// unused returns the blobs to delete, and the points with packs that nothing accounts for.
//
// Older releases wrote no tombstones. If such a release deleted a point, its remaining packs are deleted with the last
// point that refers to them. Such packs come first in keys, since that last point's parts are the only proof that the
// packs may be deleted.
func (n *Needs) unused(ctx context.Context, s objectstore.Store, l *listing) (keys, orphans []string, err error) {
	unexplained := map[string]string{} // ids by key
	for _, id := range slices.Sorted(maps.Keys(l.blobs)) {
		for _, key := range l.blobs[id] {
			switch {
			case n.Has(key):
			case l.explains(id):
				keys = append(keys, key)
			case slices.Contains(l.suspended, id):
			default:
				unexplained[key] = id
			}
		}
	}
	var released []string
	release := func(part Blob) error {
		h, err := ReadPart(ctx, s, part, nil)
		if err != nil {
			return err
		}
		for _, key := range append(h.Keys, slices.Sorted(maps.Keys(h.Packs))...) {
			if unexplained[key] != "" {
				released = append(released, key)
				delete(unexplained, key)
			}
		}
		return nil
	}
	for _, id := range l.deleted {
		if len(unexplained) == 0 {
			break
		}
		if err := l.blobs.each(ctx, s, id, "part", release); err != nil {
			return nil, nil, err
		}
	}
	return append(released, keys...), slices.Collect(maps.Values(unexplained)), nil
}

// removeTombstones deletes the tombstones of points whose blobs were gone before this sweep.
func removeTombstones(ctx context.Context, s objectstore.Store, l *listing) error {
	for _, id := range l.deleted {
		if len(l.blobs[id]) > 0 {
			continue
		}
		left, err := listBlobs(ctx, s, DataDir+id+"/") // the point may be younger than the listing
		if err == nil && len(left) == 0 {
			err = s.Delete(ctx, DeletedDir+id)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Orphans returns the points whose objects the last Sweep has kept for lack of a manifest or a tombstone.
func (n *Needs) Orphans() []string { return n.orphans }

// Deletable returns ErrNoPoint unless id belongs to a point, readable or not, or to orphaned blobs.
func Deletable(ctx context.Context, s objectstore.Store, id string) error {
	_, absent := Load(ctx, s, id)
	if storeFailed(absent) || CheckID(id) != nil {
		return absent
	}
	if !errors.Is(absent, ErrNoPoint) {
		return nil
	}
	for _, dir := range []string{PendingDir, DeletedDir} {
		if _, err := s.Stat(ctx, dir+id); err == nil {
			return absent
		} else if !errors.Is(err, objectstore.ErrNotFound) {
			return err
		}
	}
	left, err := listBlobs(ctx, s, DataDir+id+"/")
	if err == nil && len(left) == 0 {
		return absent
	}
	return err
}
