package table

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg"
)

var (
	// errIncomplete means that the store has some files of a version, and lacks others.
	errIncomplete = errors.New("the store has an incomplete copy of the table")
	errDiskFull   = errors.New("the disk is full; free some space")
)

// directory gives access to the files of one table generation. It implements iceberg.Files for one job at a time.
type directory struct {
	*host
	ctx  context.Context
	path string
}

func (h *host) directory(ctx context.Context, t *cluster.Table) *directory {
	return &directory{host: h, ctx: ctx, path: t.Dir()}
}

// location returns the URL by which readers find the files.
func (d *directory) location() string {
	return d.objects.TableURL() + "/" + strings.TrimSuffix(d.path, "/")
}

// Read implements iceberg.Files.
func (d *directory) Read(name string) ([]byte, error) {
	return d.objects.Get(d.ctx, d.path+name, iceberg.MaxFileSize)
}

// Write implements iceberg.Files.
func (d *directory) Write(name string, data []byte) error {
	if d.inDataDir() && d.node.View.DiskFull() { // the remaining space is reserved for the log
		return errDiskFull
	}
	err := d.objects.Put(d.ctx, d.path+name, int64(len(data)), bytes.NewReader(data))
	if err == nil {
		d.written.Add(len(data))
	}
	return err
}

// file describes an object below a table's root. Its table generation and version are parsed from the key.
type file struct {
	generation, version int64
	name                string
	size                int64
	metadata            bool
}

// walk visits the files of all table generations whose keys sort after the given key. Files with unrecognized names, such as
// those of an outside catalog, have version 0.
func (d *directory) walk(t *cluster.Table, after string, visit func(key string, f file) error) error {
	for {
		page, err := d.objects.List(d.ctx, t.Root(), after)
		if err != nil {
			return err
		}
		for _, o := range page.Objects {
			generation, name, ok := restorepoint.ParseTableKey(t.Root(), o.Key)
			if !ok {
				continue
			}
			f := file{generation: generation, name: name, size: o.Size}
			f.version, f.metadata, _ = iceberg.ParseName(name)
			if err := visit(o.Key, f); err != nil {
				return err
			}
		}
		after = page.Next
		if after == "" {
			return nil
		}
	}
}

// newer returns the highest version of a table in the store, or nil if none is newer than the committed one. It points d at
// that version's table generation, and takes ownership of the files if they came from another prefix.
func (d *directory) newer(t *cluster.Table) (*cluster.Table, *iceberg.Table, error) {
	found, opened, err := d.findNewer(t)
	if err == nil {
		err = d.inheritMoved(cmp.Or(found, t))
	}
	return found, opened, err
}

// findNewer is like newer, but does not take ownership. It fails if the highest version is incomplete.
func (d *directory) findNewer(t *cluster.Table) (*cluster.Table, *iceberg.Table, error) {
	newest := file{generation: t.Generation, version: t.Version}
	var candidates []string // the metadata files of that version
	var orphan *file
	err := d.walk(t, t.Dir()+iceberg.After(t.Version), func(_ string, f file) error {
		if d.foreign(t, f) {
			return nil
		}
		if f.generation != newest.generation && (f.metadata || f.version > 1) {
			newest, candidates = file{generation: f.generation}, nil
		}
		switch {
		case f.version == 0, f.generation != newest.generation: // an unknown name, or a table generation without a commit
		case f.metadata && f.version == newest.version:
			candidates = append(candidates, f.name)
		case f.metadata:
			newest = f
			candidates = []string{f.name}
			orphan = nil
		case f.version > newest.version+1:
			orphan = &f
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, nil, err
	case orphan != nil && orphan.version > newest.version: // files are written only for the version after a committed one
		return nil, nil, fmt.Errorf("%w: %s has no metadata file", errIncomplete, orphan.name)
	case len(candidates) == 0:
		return nil, nil, nil
	}
	// Former stays nil, so that the metadata leader fills it in, along with any gap that the topic's deletion has caused.
	// This version may predate both.
	found := &cluster.Table{Topic: t.Topic, Name: t.Name, Home: t.Home, Generation: newest.generation,
		Dropping: t.Dropping || newest.generation > t.Generation}
	d.path = found.Dir()
	present := map[string]bool{}
	err = d.walk(t, d.path+iceberg.After(0), func(_ string, f file) error {
		present[f.name] = present[f.name] || f.generation == found.Generation
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	// A direct successor may lack files that the committed version has lost too. It is adopted anyway, since a repair can
	// run only after the adoption.
	successor := newest.generation == t.Generation && newest.version == t.Version+1
	shared := func(candidate *iceberg.Table, name string) bool {
		version, _, _ := iceberg.ParseName(name)
		return successor && candidate.MayFollow(t.Metadata) && version <= t.Version
	}
	for _, name := range candidates {
		var opened *iceberg.Table
		opened, err = d.openWhole(name, present, shared, &found.Progress)
		if err == nil {
			found.Version, found.Metadata = opened.Version(), name
			return found, opened, d.checkAdoption(t, opened)
		}
	}
	return nil, nil, err
}

// openWhole opens a version and reads its progress. It fails if a file of the current snapshot is not present, unless
// mayLack allows that.
func (d *directory) openWhole(name string, present map[string]bool, mayLack func(t *iceberg.Table, name string) bool,
	progress *cluster.TableProgress) (*iceberg.Table, error) {
	t, err := iceberg.Open(d, name)
	if err != nil {
		return nil, err
	}
	if *progress, err = restorepoint.ReadProgress(t); err != nil {
		return nil, fmt.Errorf("%w: %s has no positions", iceberg.ErrCorrupt, name)
	}
	missing := ""
	err = t.CurrentNames(func(name string) {
		if !present[name] && !mayLack(t, name) {
			missing = name
		}
	})
	if unreadable, ok := errors.AsType[*iceberg.FileError](err); ok && isLoss(err) && mayLack(t, unreadable.Name) {
		err = nil
	}
	if err == nil && missing != "" {
		err = fmt.Errorf("%w: %s is missing", errIncomplete, missing)
	}
	return t, err
}

// markAdopted flags the positions of an adopted version, so that workers verify them against the log. Each remembers the
// last position known to be valid in this cluster, taken from own, the committed state. topic may be nil.
func markAdopted(adopted, own *cluster.Table, topic *cluster.Topic) {
	if adopted.Progress.Topic != own.Progress.Topic {
		markAttached(adopted, own)
		return
	}
	for index, p := range adopted.Progress.Positions {
		was, known := own.Position(index)
		switch partition := topic.Partition(int32(index)); {
		case known && p == was, p.Attached:
			continue
		case was.Attached:
			was = cluster.TablePosition{Next: min(was.Next, max(was.OwnNext, 0)), Epoch: was.OwnEpoch}
		case was.Adopted:
			was = cluster.TablePosition{Next: was.OwnNext, Epoch: was.OwnEpoch}
		case !known && partition != nil:
			was.Epoch = partition.SeedEpoch()
		}
		p.Adopted = true
		p.OwnNext = was.Next
		p.OwnEpoch = was.Epoch
		adopted.Progress.Positions[index] = p
	}
}
