package table

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg"
)

// census is what the last listing of a table's directory has shown.
type census struct {
	// digest covers the listing and the proof. While it is unchanged, no file is read again.
	digest    string
	listedEra uint64
	lost      []string // keys of the current snapshot
	unused    []unusedFile
	// blocked says why some unused files may be left out.
	blocked error
	held    map[string]*heldFiles // by directory
}

type unusedFile struct {
	file
	key   string
	since time.Duration // when a listing first had it unused
}

// refresh brings the census up to date. Only files of this listing are deleted, never ones that arrive after it.
func (d *deletion) refresh() error {
	t, digest := d.table, sha256.New()
	var listed []unusedFile
	sizes := map[string]int64{}
	digest.Write(fmt.Appendln(nil, t.Source(), t.Dropping, d.era, d.proven))
	err := d.walk(t, "", func(key string, f file) error {
		listed = append(listed, unusedFile{f, key, d.now()})
		sizes[key] = f.size
		digest.Write(fmt.Appendln(nil, key, f.size))
		return nil
	})
	sum := string(digest.Sum(nil))
	if err != nil || (sum == d.digest && len(d.lost) == 0 && d.blocked == nil) {
		return err
	}
	if err := d.findLost(listed, sizes); err != nil || !d.proven {
		return err
	}
	since := map[string]time.Duration{}
	if d.listedEra == d.era {
		for _, u := range d.unused {
			since[u.key] = u.since
		}
	}
	unnamed, blocked := d.unnamed(listed, since)
	if objectstore.Retriable(blocked) {
		return blocked
	}
	dropped := slices.DeleteFunc(listed, func(u unusedFile) bool { return !t.Dropping || u.generation >= t.Generation })
	d.unused, d.blocked = slices.Concat(dropped, unnamed), blocked
	d.digest, d.listedEra = sum, d.era
	for i, u := range d.unused {
		d.unused[i].since = cmp.Or(since[u.key], u.since)
	}
	return nil
}

func (d *deletion) findLost(listed []unusedFile, sizes map[string]int64) error {
	t := d.table
	// After a rollback, the committed version may have been swept. The next round adopts its successor.
	superseded := !d.proven && slices.ContainsFunc(listed, func(u unusedFile) bool {
		later := cmp.Or(cmp.Compare(u.generation, t.Generation), cmp.Compare(u.version, t.Version)) > 0
		return u.metadata && later && !d.foreign(t, u.file)
	})
	if t.Version == 0 || superseded {
		d.lost = nil
		return nil
	}
	v, err := restorepoint.ReadTable(d.ctx, d.objects, t.Source())
	if err == nil {
		v.Compare(sizes)
		d.lost = v.Lost
	}
	return err
}

// unnamed returns the files up to the proof's version that none of its snapshots names. Beside foreign files, it returns
// only those that were written here, and errForeign. known has the keys of the last result.
func (d *deletion) unnamed(listed []unusedFile, known map[string]time.Duration) (unused []unusedFile, _ error) {
	needsRepair := len(d.lost) > 0 || d.table.Progress.Rewrites.Refill != nil
	if d.table.Version == 0 || needsRepair { // a repair takes rows from unnamed files
		return nil, nil
	}
	t, err := iceberg.Open(d.directory, d.table.Metadata)
	if err != nil {
		return nil, err
	}
	named := map[string]bool{}
	if err := t.Names(func(name string) { named[name] = true }); err != nil {
		return nil, err
	}
	foreign := ""
	for _, u := range listed {
		current := u.generation == d.table.Generation
		if u.version == 0 || u.generation < d.table.Generation || (current && named[u.name]) {
			continue
		}
		if current && u.version <= d.table.Version {
			unused = append(unused, u)
		}
		ahead := current && u.version > d.table.Version+1 && d.image().Origin != nil
		switch {
		case foreign != "", known[u.key] != 0, d.wroteHere(d.table, u.file):
		case d.foreign(d.table, u.file), ahead:
			foreign = u.key
		case current && u.metadata:
			other, err := iceberg.Open(d.directory, u.name)
			if err != nil && !restorepoint.Damaged(err) {
				return nil, err
			}
			if err == nil && d.elsewhere(other, t) && (other.UUID() != t.UUID() || u.version >= d.table.Version) {
				foreign = u.key
			}
		}
	}
	if foreign == "" {
		return unused, nil
	}
	unused = slices.DeleteFunc(unused, func(u unusedFile) bool { return !d.wroteHere(d.table, u.file) })
	return unused, fmt.Errorf("%w, such as %s", errForeign, foreign)
}
