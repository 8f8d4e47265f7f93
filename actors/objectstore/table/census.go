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

// inventory is the result of the last listing of a table's directory: its missing and its unused files.
type inventory struct {
	// digest is a hash of the listing, the table's version, the fence era and sweepJob.verified. While it is unchanged and
	// nothing is lost or blocked, no file is read again.
	digest    string
	listedEra uint64
	lost      []string // keys of the current snapshot's missing or corrupt files
	unused    []listedFile
	// blocked is the reason why unused may be incomplete, or nil.
	blocked error
	held    map[string]*heldFiles // by directory
	// examined is the set of metadata files that need not be read again to determine the owner of a file.
	examined map[string]bool
	// earlierForeign is set if a dropped table generation contains files that this cluster does not own.
	earlierForeign bool
}

type listedFile struct {
	file
	key   string
	since time.Duration // when a listing first found it unused
}

func (u listedFile) dir() string { return strings.TrimSuffix(u.key, u.name) }

// refresh brings the inventory up to date. Only files of this listing are deleted, never ones that arrive after it.
func (d *sweepJob) refresh() error {
	t, digest := d.table, sha256.New()
	var listed []listedFile
	sizes := map[string]int64{}
	digest.Write(fmt.Appendln(nil, t.Source(), t.Dropping, d.era, d.verified))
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
	if err := d.findLost(listed, sizes); err != nil || !d.verified {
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
	unreferenced, blocked := d.unreferenced(listed)
	if objectstore.Retriable(blocked) {
		return blocked
	}
	d.blocked = cmp.Or(blocked, d.checkOwned(listed, unowned))
	dropped := slices.DeleteFunc(listed, func(u listedFile) bool { return !t.Dropping || u.generation >= t.Generation })
	d.earlierForeign = slices.ContainsFunc(dropped, func(u listedFile) bool { return unowned[u.key] })
	d.unused = slices.DeleteFunc(slices.Concat(dropped, unreferenced), func(u listedFile) bool {
		return unowned[u.key] || shared[u.key] || (u.version == 0 && d.earlierForeign) // an unknown name may be foreign too
	})
	d.digest, d.listedEra = sum, d.era
	for i, u := range d.unused {
		d.unused[i].since = cmp.Or(since[u.key], u.since)
	}
	return nil
}

// findLost sets lost to the files of the committed version that are missing or corrupt. sizes maps listed keys to sizes.
func (d *sweepJob) findLost(listed []listedFile, sizes map[string]int64) error {
	t := d.table
	// After a rollback, the committed version may have been swept. The next round adopts its successor.
	superseded := !d.verified && slices.ContainsFunc(listed, func(u listedFile) bool {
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

// unreferenced returns the files that no snapshot references, and that no later version can reference.
func (d *sweepJob) unreferenced(listed []listedFile) (unused []listedFile, _ error) {
	needsRepair := len(d.lost) > 0 || d.table.Progress.Rewrites.Refill != nil
	if d.table.Version == 0 || needsRepair { // a repair recovers rows from unreferenced files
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
		settled := u.version <= d.table.Version || d.foreign(d.table, u.file) // a foreign file is never adopted
		if u.version > 0 && u.generation == d.table.Generation && settled && !named[u.name] {
			unused = append(unused, u)
		}
	}
	return unused, nil
}

// addAdoptable adds the files of uncommitted later versions to named. A copy of the cluster that wrote at the same time
// leaves a version that does not descend from the committed one, and the next round adopts it.
func (d *sweepJob) addAdoptable(listed []listedFile, named map[string]bool) error {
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

// checkOwned returns errForeign if there are unowned files that can no longer become part of the table.
func (d *sweepJob) checkOwned(listed []listedFile, unowned map[string]bool) error {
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
