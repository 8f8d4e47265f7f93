package restorepoint

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/wal/remote"
)

// Inventory checks that the objects of new points exist. It lists directories, and remembers the pages of the last
// point, so that it needs no request per object. The zero value is ready. Only one job at a time may use it.
type Inventory struct {
	// SawArchived is true if the last Check listed an archived object, of any point.
	SawArchived bool
	// probing makes an offline object end a check with ErrArchived.
	probing bool

	pages, earlier map[uint64]cachedPage // of this check and the previous one, by the fingerprint of the name
	sizes          map[directory]objectSizes

	tables, earlierTables map[cluster.TableSource]*TableVersion

	running *verification
}

type directory struct{ store, prefix string }

// objectSize stands in for one of millions of objects. name is a fingerprint.
type objectSize struct {
	name uint64
	size int64 // negated while an archived object awaits its probe
}

func (a objectSize) compare(b objectSize) int { return cmp.Compare(a.name, b.name) }

// objectSizes is a listing, sorted by name.
type objectSizes []objectSize

func (l objectSizes) lacks(o objectSize) bool {
	i, found := slices.BinarySearchFunc(l, o, objectSize.compare)
	return !found || l[i].size < o.size
}

// cachedPage has either a page's rows or, if all of them were intact segment objects, only their sizes.
type cachedPage struct {
	rows   []remote.Object
	intact []objectSize
}

// Check returns the objects that a manifest needs, and that are missing or too short. If maySample is set, it checks
// only a sample of very many tiered objects.
func (n *Inventory) Check(ctx context.Context, open func(string) (objectstore.Store, error), m *Manifest, maySample bool,
) ([]Problem, error) {
	n.SawArchived = false
	n.sizes = map[directory]objectSizes{}
	defer func() { n.sizes = nil }()
	return n.check(ctx, open, m, maySample)
}

// check is Check with the listings of earlier calls.
func (n *Inventory) check(ctx context.Context, open func(string) (objectstore.Store, error), m *Manifest, maySample bool,
) ([]Problem, error) {
	s, err := open("")
	if err != nil {
		return nil, err
	}
	n.earlier = n.pages
	n.pages = map[uint64]cachedPage{}
	n.earlierTables, n.tables = n.tables, map[cluster.TableSource]*TableVersion{}
	defer func() {
		n.earlier = nil
		n.earlierTables = nil
		n.running = nil
	}()
	x := Verifier{Open: open, Quick: true, QuickTiered: true}.begin(m.ID)
	x.maySample = maySample
	x.ignoreCopies = !n.probing
	n.running = x
	x.listed, x.page = n.stat, n.page
	x.table = n.table
	if err := x.readRows(ctx, s, m); err != nil {
		return nil, err
	}
	err = x.readRecords(ctx)
	return x.report.Problems, err
}

// directoryOf returns the directory that is listed to find an object.
func (n *Inventory) directoryOf(o remote.Object) directory {
	dir := directory{o.Store, objectstore.SegmentsDir}
	if strings.HasPrefix(o.Key, DataDir) {
		dir.prefix = DataDir
	} else if isTableKey(o.Key) {
		dir.prefix = cluster.TablesDir
	} else if n.running.sampled {
		dir.prefix = path.Dir(o.Key) + "/"
	}
	return dir
}

func (n *Inventory) stat(ctx context.Context, s objectstore.Store, o remote.Object) (objectstore.Object, error) {
	dir := n.directoryOf(o)
	sizes, listed := n.sizes[dir]
	if !listed {
		err := objectstore.Walk(ctx, s, dir.prefix, func(stored objectstore.Object) error {
			n.SawArchived = n.SawArchived || stored.Archived
			if stored.Archived && n.probing {
				stored.Size = -stored.Size
			}
			named := remote.Object{Store: o.Store, Key: stored.Key}
			sizes = append(sizes, objectSize{fingerprint(named.Name()), stored.Size})
			return nil
		})
		if err != nil && o.Store == "" { // the lost source of a restore must not stop the points of other topics
			return objectstore.Object{}, err
		}
		slices.SortFunc(sizes, objectSize.compare)
		n.sizes[dir] = sizes
	}
	i, found := slices.BinarySearchFunc(sizes, objectSize{name: fingerprint(o.Name())}, objectSize.compare)
	if !found {
		return objectstore.Object{}, objectstore.ErrNotFound
	}
	if sizes[i].size < 0 {
		if err := probe(ctx, s, o.Key); err != nil {
			return objectstore.Object{}, err
		}
		sizes[i].size = -sizes[i].size
	}
	return objectstore.Object{Key: o.Key, Size: sizes[i].size}, nil
}

// page returns the rows of a page, or none if they are all intact segment objects.
func (n *Inventory) page(ctx context.Context, s objectstore.Store, page remote.Object) ([]remote.Object, error) {
	o, err := n.stat(ctx, s, page)
	if err != nil {
		return nil, err
	}
	name, sizes := fingerprint(page.Name()), n.sizes[n.directoryOf(page)]
	cached, known := n.earlier[name]
	if !known || o.Size != page.Size || slices.ContainsFunc(cached.intact, sizes.lacks) {
		rows, err := ReadPage(ctx, s, page)
		if err != nil {
			return nil, err
		}
		cached = cachePage(rows, sizes)
	}
	n.pages[name] = cached
	return cached.rows, nil
}

func cachePage(rows []remote.Object, sizes objectSizes) cachedPage {
	intact := make([]objectSize, len(rows))
	for i, o := range rows {
		intact[i] = objectSize{fingerprint(o.Name()), o.At + o.Size}
		if o.IsPage() || sizes.lacks(intact[i]) {
			return cachedPage{rows: rows}
		}
	}
	return cachedPage{intact: intact}
}
