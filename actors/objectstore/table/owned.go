package table

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg"
)

// A restored cluster owns a file if the name has its signature, or is in an ownership list. Such a list is an
// immutable text file in the same directory, with one name to a line. It is written when the table inherits another
// prefix's files, or when one of its own versions is found to name unsigned files, as release 0.4.0 wrote them.

// maxListNames keeps an ownership list below iceberg.MaxFileSize.
const maxListNames = 100_000

func (d *directory) listPrefix() string { return "owned-" + d.signature() + "-" }

func (d *directory) isList(f file) bool { return strings.HasPrefix(f.name, d.listPrefix()) }

// unowned returns the names of the files that neither carry this cluster's signature nor appear in one of its ownership
// lists.
func (d *directory) unowned(files []file) (map[string]bool, error) {
	names := map[string]bool{}
	for _, f := range files {
		if f.version > 0 && !d.signedHere(f.name) {
			names[f.name] = true
		}
	}
	for _, f := range files {
		if !d.isList(f) || len(names) == 0 {
			continue
		}
		data, err := d.Read(f.name)
		if err != nil {
			return nil, err
		}
		for name := range strings.FieldsSeq(string(data)) {
			delete(names, name)
		}
	}
	return names, nil
}

func (d *directory) writeLists(names []string) error {
	slices.Sort(names)
	for chunk := range slices.Chunk(names, maxListNames) {
		data := []byte(strings.Join(chunk, "\n") + "\n")
		if err := d.Write(fmt.Sprintf("%s%.12x.txt", d.listPrefix(), sha256.Sum256(data)), data); err != nil {
			return err
		}
	}
	return nil
}

// inherit takes ownership of the directory's files up to t's version, and of those that are about to be copied there.
func (d *directory) inherit(t *cluster.Table, files []file) error {
	if d.image().Origin == nil {
		return nil
	}
	err := d.walk(t, d.path+iceberg.After(0), func(_ string, f file) error {
		if f.generation == t.Generation && f.version <= t.Version && !d.foreign(t, f) {
			files = append(files, f)
		}
		return nil
	})
	if err != nil {
		return err
	}
	names, err := d.unowned(files)
	if err != nil {
		return err
	}
	return d.writeLists(slices.Sorted(maps.Keys(names)))
}

// inheritMoved calls inherit if t's version was written in another prefix or, from feature level 6, by another cluster.
// It must run before the next commit, after which the version's origin can no longer be seen.
func (d *directory) inheritMoved(t *cluster.Table) error {
	if d.image().Origin == nil || t.Version == 0 || d.signedHere(t.Metadata) {
		return nil
	}
	opened, err := iceberg.Open(d, t.Metadata)
	switch {
	case isLoss(err): // the round reports or repairs it
		return nil
	case err != nil:
		return err
	case d.hasOwnLocation(opened) && t.Progress.BelowLevel6(): // release 0.4.0 may have written it for this cluster
		return nil
	}
	return d.inherit(t, nil)
}

func (d *directory) hasOwnLocation(t *iceberg.Table) bool {
	return path.Dir(t.Location()) == path.Dir(d.location())
}

// findUnowned returns the keys of a listing that the cluster must not delete.
func (d *sweepJob) findUnowned(listed []listedFile) (map[string]bool, error) {
	keys, examined := map[string]bool{}, map[string]bool{}
	if d.image().Origin == nil {
		return keys, nil
	}
	byDir := map[string][]file{}
	for _, u := range listed {
		byDir[u.dir()] = append(byDir[u.dir()], u.file)
	}
	for _, key := range slices.Sorted(maps.Keys(byDir)) {
		dir := &directory{host: d.host, ctx: d.ctx, path: key}
		names, err := dir.unowned(byDir[key])
		if err == nil {
			err = d.claimNamed(dir, byDir[key], names, examined)
		}
		if err != nil {
			return nil, err
		}
		for name := range names {
			keys[key+name] = true
		}
	}
	d.examined = examined
	return keys, nil
}

// claimNamed takes ownership of the unowned files that this cluster's own versions reference. It removes them from unowned
// and writes them to a new ownership list, which outlives those versions. It adds the keys of the metadata files to
// examined.
func (d *sweepJob) claimNamed(dir *directory, files []file, unowned, examined map[string]bool) error {
	var claimed []string
	claim := func(name string) {
		if unowned[name] {
			delete(unowned, name)
			claimed = append(claimed, name)
		}
	}
	for _, f := range slices.Backward(files) {
		if !f.metadata || len(unowned) == 0 {
			continue
		}
		key := dir.path + f.name
		committed := key == d.table.Dir()+d.table.Metadata
		examined[key] = true
		if d.examined[key] && !committed {
			continue
		}
		t, err := iceberg.Open(dir, f.name)
		own := committed
		if err == nil && !committed {
			own, err = d.ownVersion(dir, files, f, t)
		}
		if err == nil && own {
			err = t.CurrentNames(claim)
			if err == nil && (committed || !dir.signedHere(f.name)) {
				err = t.Names(claim)
			}
		}
		if err != nil && !restorepoint.Damaged(err) { // the snapshots of an old version may have expired
			return err
		}
	}
	d.claimed = d.claimed || len(claimed) > 0
	return dir.writeLists(claimed)
}

// ownVersion reports whether t, whose metadata file is f, counts as this cluster's. The location is not enough, since the
// original cluster may have used the same prefix. files are those of the directory.
func (d *sweepJob) ownVersion(dir *directory, files []file, f file, t *iceberg.Table) (bool, error) {
	if !dir.hasOwnLocation(t) || d.foreign(d.table, f) {
		return false, nil
	}
	if progress, err := restorepoint.ReadProgress(t); err != nil || !progress.BelowLevel6() {
		return dir.signedHere(f.name), nil
	}
	signedEarlier := func(other file) bool {
		return other.version > 0 && other.version <= f.version && dir.signedHere(other.name)
	}
	if !slices.ContainsFunc(files, signedEarlier) { // release 0.4.0 signed nothing
		return true, nil
	}
	return dir.namesSignedFile(t)
}

// sharedWithForeign returns the keys of the files that each directory's newest foreign version needs. They include files
// from before the restore, which this cluster owns. A foreign version that references no unowned data file protects no
// files.
func (d *sweepJob) sharedWithForeign(listed []listedFile, unowned map[string]bool) (map[string]bool, error) {
	keys, done := map[string]bool{}, map[string]bool{}
	for _, u := range slices.Backward(listed) {
		if !u.metadata || !unowned[u.key] || done[u.dir()] {
			continue
		}
		dir := &directory{host: d.host, ctx: d.ctx, path: u.dir()}
		needed, hasOwnData := map[string]bool{}, false
		t, err := iceberg.Open(dir, u.name)
		if err == nil {
			err = t.CurrentNames(func(name string) {
				needed[dir.path+name] = true
				hasOwnData = hasOwnData || (unowned[dir.path+name] && iceberg.IsDataFile(name))
			})
		}
		if err != nil && !restorepoint.Damaged(err) {
			return nil, err
		}
		if hasOwnData {
			maps.Copy(keys, needed)
		}
		done[dir.path] = err == nil
	}
	return keys, nil
}
