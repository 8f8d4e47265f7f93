package restorepoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unique"

	"chronik/actors/objectstore"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// ErrUnderWay means that a restore point is in progress, so the set of needed objects is unknown.
var ErrUnderWay = errors.New("a restore point is being taken")

// Needs knows which objects of a prefix the restore points need. It reads each point once, and its memory grows with the
// number of objects, not of points. The zero value is ready. Only one job at a time may use it.
type Needs struct {
	ids   []string // of the points as of the last Read, also those that have lost their manifest
	valid bool
	read  map[string]bool
	// named maps a key to the lowest and highest id of the points that refer to it. All points in between are assumed to
	// need it too.
	named map[string][2]string
	// leaves replaces named for the tiered objects that a point names without a page. Its keys are fingerprints.
	leaves map[uint64]unique.Handle[[2]string]
	pages  map[string]*pageContent // by key; only those that a point names directly
	paged  neededPages
	copies neededCopies

	tables  bool     // track the metadata files of tables instead of the objects of partitions
	orphans []string // as of the last Sweep
}

// Read brings n up to date. After an error nothing may be deleted.
func (n *Needs) Read(ctx context.Context, s objectstore.Store) error {
	n.valid = false
	l, err := list(ctx, s)
	if err != nil {
		return err
	}
	return n.update(ctx, s, l)
}

// listing is the content of the backup directories at a time when no point was under way. Ids are sorted.
type listing struct {
	blobs           blobs
	points, deleted []string
	suspended       []string
}

func list(ctx context.Context, s objectstore.Store) (*listing, error) {
	stored, err := listBlobs(ctx, s, DataDir) // first: whoever wrote them has a marker, manifest or tombstone by now
	if err != nil {
		return nil, err
	}
	deletedBefore, err := listIDs(ctx, s, DeletedDir)
	if err != nil {
		return nil, err
	}
	// List twice: a point that begins meanwhile may reuse objects of a point that is deleted before the first listing.
	first, err := settled(ctx, s)
	if err != nil {
		return nil, err
	}
	ids, err := settled(ctx, s)
	if err != nil {
		return nil, err
	}
	if !slices.Equal(first, ids) {
		return nil, ErrUnderWay
	}
	suspended, err := listIDs(ctx, s, SuspendedDir)
	if err != nil {
		return nil, err
	}
	deleted, err := listIDs(ctx, s, DeletedDir) // last: a tombstone is written before the manifest or marker is deleted
	for _, id := range deleted {
		// A point that began after the markers were listed may have missed a new tombstone, and resumed its point.
		if _, old := slices.BinarySearch(deletedBefore, id); !old && len(stored[id]) > 0 {
			return nil, ErrUnderWay
		}
	}
	return &listing{stored, ids, deleted, suspended}, err
}

// explains reports whether an id has a manifest or a tombstone.
func (l *listing) explains(id string) bool {
	_, exists := slices.BinarySearch(l.points, id)
	_, deleted := slices.BinarySearch(l.deleted, id)
	return exists || deleted
}

// lost returns the points that have a catalog or a part, but neither a manifest nor a tombstone, and are not suspended.
func (l *listing) lost() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.blobs)), func(id string) bool {
		return l.explains(id) || slices.Contains(l.suspended, id) || len(l.blobs.of(id, "catalog"))+len(l.blobs.of(id, "part")) == 0
	})
}

func (n *Needs) update(ctx context.Context, s objectstore.Store, l *listing) error {
	if n.read == nil {
		n.read = map[string]bool{}
		n.named = map[string][2]string{}
		n.leaves = map[uint64]unique.Handle[[2]string]{}
		n.pages = map[string]*pageContent{}
	}
	unread, err := loadAll(ctx, s, slices.DeleteFunc(slices.Clone(l.points), func(id string) bool { return n.read[id] }))
	if err != nil {
		return err
	}
	for _, e := range unread {
		if err := n.add(ctx, s, e); Unusable(err) {
			return fmt.Errorf("restore point %s is unreadable, so nothing is swept: %w; put the object back, or run %s",
				e.ID, err, Deletion(e.ID))
		} else if err != nil {
			return err
		}
	}
	lost := l.lost()
	for _, id := range lost {
		if err := n.addLost(ctx, s, id, l.blobs); err != nil {
			return err
		}
	}
	ids := slices.Sorted(slices.Values(append(lost, l.points...)))
	n.ids, n.valid = ids, true
	maps.DeleteFunc(n.read, func(id string, _ bool) bool { _, ok := slices.BinarySearch(ids, id); return !ok })
	maps.DeleteFunc(n.named, func(_ string, span [2]string) bool { return !n.hasPoint(span) })
	maps.DeleteFunc(n.leaves, func(_ uint64, span unique.Handle[[2]string]) bool { return !n.hasPoint(span.Value()) })
	maps.DeleteFunc(n.pages, func(key string, _ *pageContent) bool { return !n.hasPoint(n.named[key]) })
	n.paged = neededPages{}
	for key, content := range n.pages {
		k, _ := tier.ParseKey(key)
		n.paged[k.Dir] = append(n.paged[k.Dir], content)
	}
	n.copies = findNeededCopies(n.named)
	return nil
}

// CheckIdle returns ErrUnderWay if a point is in progress.
func CheckIdle(ctx context.Context, s objectstore.Store) error {
	markers, err := Markers(ctx, s)
	if err != nil {
		return err
	}
	if len(markers) > 0 {
		return ErrUnderWay
	}
	return nil
}

// settled returns the ids of the points, or ErrUnderWay if it first finds a point in progress.
func settled(ctx context.Context, s objectstore.Store) ([]string, error) {
	if err := CheckIdle(ctx, s); err != nil {
		return nil, err
	}
	return IDs(ctx, s)
}

func (n *Needs) add(ctx context.Context, s objectstore.Store, e Entry) (err error) {
	if e.Err != nil {
		return e.Err
	}
	id, m := e.ID, e.Manifest
	if n.tables {
		if m.Tables > 0 {
			err = n.addTables(ctx, s, m.Catalog, id)
		}
		n.read[id] = err == nil
		return err
	}
	n.name(m.Catalog.Key, id)
	for _, part := range m.Parts {
		if err := n.addPart(ctx, s, part, id); err != nil {
			return err
		}
	}
	n.read[id] = true
	return nil
}

// addLost protects the objects of a point whose manifest is lost, since the operator may put the manifest back.
func (n *Needs) addLost(ctx context.Context, s objectstore.Store, id string, stored blobs) error {
	if n.tables {
		return stored.each(ctx, s, id, "catalog", func(catalog Blob) error { return n.addTables(ctx, s, catalog, id) })
	}
	for _, key := range stored[id] {
		n.name(key, id)
	}
	return stored.each(ctx, s, id, "part", func(part Blob) error { return n.addPart(ctx, s, part, id) })
}

func (n *Needs) addPart(ctx context.Context, s objectstore.Store, part Blob, id string) error {
	h, err := ReadPart(ctx, s, part, nil)
	if err != nil {
		return err
	}
	for _, key := range slices.AppendSeq(append(h.Keys, part.Key), maps.Keys(h.Packs)) {
		n.name(key, id)
	}
	return n.expand(ctx, s, h.Pages, id)
}

func (n *Needs) expand(ctx context.Context, s objectstore.Store, pages []remote.Object, id string) error {
	for _, o := range pages {
		n.named[o.Key] = widen(n.named[o.Key], id)
		if n.pages[o.Key] == nil {
			content, err := readPageContent(ctx, s, o)
			if err != nil {
				return err
			}
			n.pages[o.Key] = content
		}
		for _, key := range n.pages[o.Key].outside {
			n.name(key, id)
		}
	}
	return nil
}

// name records that the point id refers to key.
func (n *Needs) name(key, id string) {
	if strings.HasPrefix(key, tier.Prefix) && !isCopiesKey(key) {
		n.leaves[fingerprint(key)] = unique.Make(widen(n.leaf(key), id))
	} else {
		n.named[key] = widen(n.named[key], id)
	}
}

func (n *Needs) leaf(key string) [2]string {
	if span, ok := n.leaves[fingerprint(key)]; ok {
		return span.Value()
	}
	return [2]string{}
}

// widen adds an id to a span of ids. The zero span is empty.
func widen(span [2]string, id string) [2]string {
	return [2]string{min(cmp.Or(span[0], id), id), max(span[1], id)}
}

func (n *Needs) hasPoint(span [2]string) bool {
	i, _ := slices.BinarySearch(n.ids, span[0])
	return i < len(n.ids) && n.ids[i] <= span[1]
}

// Has reports whether a point needs a key. Unless the last Read has succeeded, every key is needed.
func (n *Needs) Has(key string) bool {
	return !n.valid || n.hasPoint(n.named[key]) || n.hasPoint(n.leaf(key)) || n.paged.has(key) || n.copies.has(key)
}
