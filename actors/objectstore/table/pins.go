package table

import (
	"cmp"
	"slices"
	"time"

	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg"
)

// pins caches the table versions that restore points need. A node's sweeps share it, and run one at a time.
type pins struct {
	points restorepoint.TablePins
	byDir  map[string][]string // the sorted names of metadata files
	readAt time.Duration       // when the last read of the restore points began
}

// heldFiles caches the files that a directory's pinned versions reference, so that each version is read only once.
type heldFiles struct {
	read     map[string]bool  // metadata files
	versions []int64          // the pinned versions, ascending
	last     map[string]int64 // by file, the highest pinned version that names it
	// unreadable is the highest pinned version that cannot be read. It may reference any file written up to that version.
	unreadable int64
}

// unpinned returns the files that no restore point needs. The points are read after the files were found unused, so a
// point that begins later cannot name them.
func (d *sweepJob) unpinned(files []listedFile) (free []listedFile, _ error) {
	if d.inDataDir() {
		return files, nil
	}
	found := slices.MaxFunc(files, func(a, b listedFile) int { return cmp.Compare(a.since, b.since) }).since
	if now := d.now(); d.pins.readAt <= found || now-d.pins.readAt >= min(d.node.Config().Tiering.Sweep, sweepRetry) {
		byDir, err := d.pins.points.Read(d.ctx, d.objects)
		if err != nil {
			return nil, err
		}
		d.pins.byDir, d.pins.readAt = byDir, now
	}
	held := map[string]*heldFiles{}
	for _, u := range files {
		dir := u.dir()
		if held[dir] == nil {
			held[dir] = cmp.Or(d.held[dir], &heldFiles{last: map[string]int64{}})
			if err := held[dir].update(&directory{host: d.host, ctx: d.ctx, path: dir}, d.pins.byDir[dir]); err != nil {
				return nil, err
			}
		}
		if !held[dir].has(u.file) {
			free = append(free, u)
		}
	}
	d.held = held
	return free, nil
}

func (h *heldFiles) update(dir iceberg.Files, pinned []string) error {
	read := map[string]bool{}
	h.versions, h.unreadable = make([]int64, len(pinned)), 0
	for i, name := range slices.Backward(pinned) { // the highest first, so that a manifest is read once
		h.versions[i], _, _ = iceberg.ParseName(name)
		switch err := h.add(dir, name, h.versions[i]); {
		case err == nil:
			read[name] = true
		case restorepoint.Damaged(err):
			h.unreadable = max(h.unreadable, h.versions[i])
		default:
			return err
		}
	}
	h.read = read
	for name := range h.last {
		if version, _, _ := iceberg.ParseName(name); !h.has(file{name: name, version: version}) {
			delete(h.last, name)
		}
	}
	return nil
}

func (h *heldFiles) add(dir iceberg.Files, metadata string, version int64) error {
	if h.read[metadata] {
		return nil
	}
	t, err := iceberg.Open(dir, metadata)
	if err != nil {
		return err
	}
	names := []string{metadata}
	err = t.CurrentFiles(func(name string, _ int64) bool {
		names = append(names, name)
		return h.last[name] < version
	})
	if err != nil {
		return err
	}
	for _, name := range names {
		h.last[name] = max(h.last[name], version)
	}
	return nil
}

// has reports whether a restore point may need f: a pinned version lies between the version that wrote f and the last
// pinned version that names f or is unreadable.
func (h *heldFiles) has(f file) bool {
	i, _ := slices.BinarySearch(h.versions, f.version)
	return i < len(h.versions) && h.versions[i] <= max(h.last[f.name], h.unreadable)
}
