package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"chronik/actors/objectstore"
	"chronik/wal/remote"
)

// ErrUnderWay means that a restore point is being taken, so that it is not known what is needed.
var ErrUnderWay = errors.New("a restore point is being taken")

// Needs knows which objects of a prefix the restore points need. It reads each point once, and its size follows the
// number of objects, not of points. The zero value is ready. Only one job at a time may use it.
type Needs struct {
	ids   []string // of the points as of the last Read
	valid bool
	read  map[string]bool
	// named has the first and the last point that named a key. Points in between count as naming it, too.
	named map[string][2]string
	pages map[string][]remote.Object
}

// Read brings n up to date. After an error nothing may be deleted.
func (n *Needs) Read(ctx context.Context, s objectstore.Store) error {
	n.valid = false
	if n.read == nil {
		n.read, n.named, n.pages = map[string]bool{}, map[string][2]string{}, map[string][]remote.Object{}
	}
	// Twice: a point that begins meanwhile may build on one that is deleted before the first listing.
	first, err := settled(ctx, s)
	if err != nil {
		return err
	}
	ids, err := settled(ctx, s)
	if err != nil {
		return err
	}
	if !slices.Equal(first, ids) {
		return ErrUnderWay
	}
	for _, id := range ids {
		if err := n.add(ctx, s, id); Damaged(err) {
			return fmt.Errorf("restore point %s is unreadable, so nothing is swept; remove it with `backup delete`: %w",
				id, err)
		} else if err != nil {
			return err
		}
	}
	n.ids, n.valid = ids, true
	maps.DeleteFunc(n.read, func(id string, _ bool) bool { _, ok := slices.BinarySearch(ids, id); return !ok })
	maps.DeleteFunc(n.named, func(key string, _ [2]string) bool { return !n.Has(key) })
	maps.DeleteFunc(n.pages, func(key string, _ []remote.Object) bool { return !n.Has(key) })
	return nil
}

// settled lists the points, after it has found none under way.
func settled(ctx context.Context, s objectstore.Store) ([]string, error) {
	markers, err := Markers(ctx, s)
	if err != nil {
		return nil, err
	}
	if len(markers) > 0 {
		return nil, ErrUnderWay
	}
	return IDs(ctx, s)
}

func (n *Needs) add(ctx context.Context, s objectstore.Store, id string) error {
	if n.read[id] {
		return nil
	}
	m, err := Load(ctx, s, id)
	if err != nil {
		return err
	}
	n.name(m.Catalog.Key, id)
	for _, part := range m.Parts {
		h, err := ReadPart(ctx, s, part, nil)
		if err != nil {
			return err
		}
		for _, key := range slices.AppendSeq(append(h.Keys, part.Key), maps.Keys(h.Packs)) {
			n.name(key, id)
		}
		if err := n.expand(ctx, s, h.Pages, id); err != nil {
			return err
		}
	}
	n.read[id] = true
	return nil
}

func (n *Needs) expand(ctx context.Context, s objectstore.Store, list []remote.Object, id string) error {
	for _, o := range list {
		if n.name(o.Key, id); !o.IsPage() {
			continue
		}
		if _, known := n.pages[o.Key]; !known {
			rows, err := ReadPage(ctx, s, o)
			// A URL may be that of this prefix. If it is another one's, the page is not here.
			if err != nil && (o.Store == "" || !errors.Is(err, objectstore.ErrNotFound)) {
				return err
			}
			n.pages[o.Key] = rows
		}
		if err := n.expand(ctx, s, n.pages[o.Key], id); err != nil {
			return err
		}
	}
	return nil
}

func (n *Needs) name(key, id string) {
	span, ok := n.named[key]
	if !ok {
		span = [2]string{id, id}
	}
	n.named[key] = [2]string{min(span[0], id), max(span[1], id)}
}

// Has reports whether a point needs a key. Unless the last Read has succeeded, every key is needed.
func (n *Needs) Has(key string) bool {
	span, ok := n.named[key]
	if !ok || !n.valid {
		return !n.valid
	}
	i, _ := slices.BinarySearch(n.ids, span[0])
	return i < len(n.ids) && n.ids[i] <= span[1]
}

var blobName = regexp.MustCompile(`^(catalog|part|pack)-[0-9a-f]+$`)

// Sweep deletes the catalogs, parts and packs that no point needs. It leaves objects with other names alone.
func (n *Needs) Sweep(ctx context.Context, s objectstore.Store) (deleted int, err error) {
	var keys []string // listed first: whoever wrote them has a marker or a manifest by now
	err = objectstore.Walk(ctx, s, DataDir, func(o objectstore.Object) error {
		id, name, _ := strings.Cut(strings.TrimPrefix(o.Key, DataDir), "/")
		if CheckID(id) == nil && blobName.MatchString(name) {
			keys = append(keys, o.Key)
		}
		return nil
	})
	if err != nil || len(keys) == 0 {
		return 0, err
	}
	if err := n.Read(ctx, s); err != nil {
		return 0, err
	}
	for _, key := range slices.DeleteFunc(keys, n.Has) {
		if err := s.Delete(ctx, key); err != nil {
			return deleted, err
		}
		deleted++
	}
	return deleted, nil
}
