package table

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"chronik/actors/cluster"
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
	unused    []listedFile
	// blocked says why some unused files may be left out.
	blocked error
	held    map[string]*heldFiles // by directory
	// examined has the metadata files that need not be read again to find the owner of a file.
	examined map[string]bool
	// earlierForeign says that a dropped generation has files that the cluster does not own.
	earlierForeign bool
}

type listedFile struct {
	file
	key   string
	since time.Duration // when a listing first had it unused
}

func (u listedFile) dir() string { return strings.TrimSuffix(u.key, u.name) }

// refresh brings the census up to date. Only files of this listing are deleted, never ones that arrive after it.
func (d *deletion) refresh() error {
	t, digest := d.table, sha256.New()
	var listed []listedFile
	sizes := map[string]int64{}
	digest.Write(fmt.Appendln(nil, t.Source(), t.Dropping, d.era, d.proven))
	err := d.walk(t, "", func(key string, f file) error {
		listed = append(listed, listedFile{f, key, d.now()})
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
	unowned, err := d.findUnowned(listed)
	if err != nil {
		return err
	}
	shared, err := d.sharedWithForeign(listed, unowned)
	if err != nil {
		return err
	}
	unnamed, blocked := d.unnamed(listed)
	if objectstore.Retriable(blocked) {
		return blocked
	}
	d.blocked = cmp.Or(blocked, d.checkOwned(listed, unowned))
	dropped := slices.DeleteFunc(listed, func(u listedFile) bool { return !t.Dropping || u.generation >= t.Generation })
	d.earlierForeign = slices.ContainsFunc(dropped, func(u listedFile) bool { return unowned[u.key] })
	d.unused = slices.DeleteFunc(slices.Concat(dropped, unnamed), func(u listedFile) bool {
		return unowned[u.key] || shared[u.key] || (u.version == 0 && d.earlierForeign) // an unknown name may belong to the copy
	})
	d.digest, d.listedEra = sum, d.era
	for i, u := range d.unused {
		d.unused[i].since = cmp.Or(since[u.key], u.since)
	}
	return nil
}

func (d *deletion) findLost(listed []listedFile, sizes map[string]int64) error {
	t := d.table
	// After a rollback, the committed version may have been swept. The next round adopts its successor.
	superseded := !d.proven && slices.ContainsFunc(listed, func(u listedFile) bool {
		later := restorepoint.CompareVersions(cluster.TableSource{Generation: u.generation, Metadata: u.name}, t.Source()) > 0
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

// unnamed returns the files that no snapshot names, and that no later version can name.
func (d *deletion) unnamed(listed []listedFile) (unused []listedFile, _ error) {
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
	if err := d.addAdoptable(listed, named); err != nil {
		return nil, err
	}
	for _, u := range listed {
		settled := u.version <= d.table.Version || d.foreign(d.table, u.file) // the latter is never adopted
		if u.version > 0 && u.generation == d.table.Generation && settled && !named[u.name] {
			unused = append(unused, u)
		}
	}
	return unused, nil
}

// addAdoptable adds the files of uncommitted later versions to named. A copy of the cluster that wrote at the same time
// leaves a version that does not descend from the committed one, and the next round adopts it.
func (d *deletion) addAdoptable(listed []listedFile, named map[string]bool) error {
	for _, u := range listed {
		later := u.generation == d.table.Generation && u.version > d.table.Version
		if !u.metadata || !later || d.foreign(d.table, u.file) {
			continue
		}
		t, err := iceberg.Open(d.directory, u.name)
		if err == nil {
			err = t.Names(func(name string) { named[name] = true })
		}
		if err != nil && !isLoss(err) { // the round reports an incomplete version
			return err
		}
	}
	return nil
}

// checkOwned returns errForeign for the unowned files that the table cannot take in any more.
func (d *deletion) checkOwned(listed []listedFile, unowned map[string]bool) error {
	t := d.table
	var keys []string
	for _, u := range listed {
		adoptable := t.Version == 0 && u.generation >= t.Generation
		// A node of release 0.4.0 does not sign the files of the next commit.
		underWay := u.generation == t.Generation && u.version == t.Version+1 && !d.foreign(t, u.file)
		if unowned[u.key] && !adoptable && !underWay {
			keys = append(keys, u.key)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", errForeign, strings.Join(restorepoint.Abridge(keys, 3), ", "))
}
