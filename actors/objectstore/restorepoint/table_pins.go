package restorepoint

import (
	"context"
	"maps"
	"path"
	"slices"

	"chronik/actors/objectstore"
)

// addTables marks the metadata files of a point's tables as needed. The sweeps of package table keep their snapshots.
func (n *Needs) addTables(ctx context.Context, s objectstore.Store, catalog Blob, id string) error {
	c, err := (&Manifest{Catalog: catalog}).ReadCatalog(ctx, s)
	if err != nil {
		return err
	}
	for _, t := range c.Tables {
		for _, source := range t.Seed.Sources {
			if source.Store == "" && source.Metadata != "" {
				n.name(source.Dir()+source.Metadata, id)
			}
		}
	}
	return nil
}

// TablePins knows which versions of tables the restore points need. The zero value is ready. Only one job at a time may
// use it.
type TablePins struct{ needs Needs }

// Read returns the sorted names of the needed metadata files, by their directories. It fails like Needs.Read.
func (p *TablePins) Read(ctx context.Context, s objectstore.Store) (map[string][]string, error) {
	p.needs.tables = true
	if err := p.needs.Read(ctx, s); err != nil {
		return nil, err
	}
	pins := map[string][]string{}
	for _, key := range slices.Sorted(maps.Keys(p.needs.named)) {
		dir, name := path.Split(key)
		pins[dir] = append(pins[dir], name)
	}
	return pins, nil
}
