package restorepoint

import (
	"context"
	"path"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/wal/remote"
)

// Inventory checks that the objects of new points exist. It lists directories, and remembers the pages of the last
// point, so that it needs no request per object. The zero value is ready. Only one job at a time may use it.
type Inventory struct {
	pages, earlier map[string][]remote.Object // pages of this check and the previous one, by name
	sizes          map[directory]map[string]int64

	tables, earlierTables map[cluster.TableSource]*TableVersion

	running    *verification
	incomplete map[string]bool // partitions that lacked tiered objects in the last check
}

type directory struct{ store, prefix string }

// Check returns the objects that a manifest needs, and that are missing or too short. Of very many tiered objects, it
// checks a sample.
func (n *Inventory) Check(ctx context.Context, open func(string) (objectstore.Store, error), m *Manifest,
) ([]Problem, error) {
	s, err := open("")
	if err != nil {
		return nil, err
	}
	n.earlier = n.pages
	n.pages = map[string][]remote.Object{}
	n.sizes = map[directory]map[string]int64{}
	n.earlierTables, n.tables = n.tables, map[cluster.TableSource]*TableVersion{}
	defer func() {
		n.earlier = nil
		n.earlierTables = nil
		n.sizes = nil
		n.running = nil
	}()
	x := Verifier{Open: open, Quick: true, QuickTiered: true}.begin(m.ID)
	x.incomplete = n.incomplete
	n.running = x
	x.listed, x.page = n.stat, n.page
	x.table = n.table
	if err := x.readRows(ctx, s, m); err != nil {
		return nil, err
	}
	if err := x.readRecords(ctx); err != nil {
		return nil, err
	}
	n.incomplete = map[string]bool{}
	for _, p := range x.report.Problems {
		if p.TieredTo > 0 {
			n.incomplete[p.Partitions[0]] = true
		}
	}
	return x.report.Problems, nil
}

func (n *Inventory) stat(ctx context.Context, s objectstore.Store, o remote.Object) (objectstore.Object, error) {
	dir := directory{o.Store, objectstore.SegmentsDir}
	if strings.HasPrefix(o.Key, DataDir) {
		dir.prefix = DataDir
	} else if isTableKey(o.Key) {
		dir.prefix = cluster.TablesDir
	} else if n.running.sampled {
		dir.prefix = path.Dir(o.Key) + "/"
	}
	if n.sizes[dir] == nil {
		n.sizes[dir] = map[string]int64{}
		err := objectstore.Walk(ctx, s, dir.prefix, func(o objectstore.Object) error {
			n.sizes[dir][o.Key] = o.Size
			return nil
		})
		if err != nil && o.Store == "" { // the lost source of a restore must not stop the points of other topics
			return objectstore.Object{}, err
		}
	}
	size, ok := n.sizes[dir][o.Key]
	if !ok {
		return objectstore.Object{}, objectstore.ErrNotFound
	}
	return objectstore.Object{Key: o.Key, Size: size}, nil
}

func (n *Inventory) page(ctx context.Context, s objectstore.Store, page remote.Object) ([]remote.Object, error) {
	o, err := n.stat(ctx, s, page)
	if err != nil {
		return nil, err
	}
	rows := n.earlier[page.Name()]
	if rows == nil || o.Size != page.Size {
		rows, err = ReadPage(ctx, s, page)
	}
	n.pages[page.Name()] = rows
	return rows, err
}
