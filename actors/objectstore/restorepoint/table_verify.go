package restorepoint

import (
	"context"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/wal/remote"
)

// readTables adds the files of the point's tables to x.uses, the list of objects to check.
func (x *verification) readTables(ctx context.Context, s objectstore.Store, tables []Table) error {
	for _, t := range tables {
		var v *TableVersion
		var err error
		own := t.Seed.Sources[0]
		switch {
		case t.Seed.MayBeEmpty:
			continue
		case own.Metadata != "":
			v, err = x.table(ctx, s, own)
		default: // it was still being restored, and the finished copy stands in for its source
			v, _, err = ChooseTable(ctx, x.Open, t.Seed, own, nil)
			if err != nil && x.listed != nil { // a lost restore source must not block backups of everything else
				err = objectstore.ErrNotFound
			}
		}
		if err != nil {
			err = x.noteUse(use{Object: remote.Object{Key: own.Dir()}, table: t.Name}, err)
		} else {
			for _, f := range v.Files {
				x.uses = append(x.uses, use{Object: remote.Object{Store: v.Store, Key: f.Key, Size: f.Size}, table: t.Name})
			}
			err = x.noteUse(x.uses[len(x.uses)-1], v.Err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// table is like ReadTable, but reuses the previous point's result if the table is unchanged.
func (n *Inventory) table(ctx context.Context, s objectstore.Store, source cluster.TableSource) (v *TableVersion, err error) {
	v = n.earlierTables[source]
	if v == nil {
		v, err = ReadTable(ctx, s, source)
	}
	if err == nil && v.Err == nil {
		n.tables[source] = v
	}
	return v, err
}

func isTableKey(key string) bool { return strings.HasPrefix(key, cluster.TablesDir) }
