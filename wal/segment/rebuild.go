package segment

import (
	"cmp"
	"errors"
	"path"
	"slices"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs"
)

// JournalName is the directory of the journal, beside those of the groups.
const JournalName = journalName

// rebuildRun is how many bytes of batches a Rebuilder writes at a time.
const rebuildRun = 4 << 20

// Rebuilder writes a new directory for a group of a stopped node. The Raft indexes of its batches are unknown and
// offsets may be missing, so the new segments count as compacted.
type Rebuilder struct {
	x     appending
	run   SegmentAppend
	bytes int
	last  wal.Position
	txns  OpenTxns
}

// Rebuild begins a group's new directory with links to the first keep segments of old, or else at offset start.
func (r *SegmentReader) Rebuild(fsys vfs.FS, dir string, g wal.GroupID, old *SegmentState, keep int,
	start int64) (*Rebuilder, error) {
	b := &Rebuilder{x: appending{p: &partition{id: g, groupFiles: groupFiles{fsys, dir, &catalog{}}}}}
	if start > 0 {
		b.last.Index = 1 // a log that has its first entry begins at offset 0
	}
	kept := slices.Clone(old.Segments[:keep])
	err := fsys.MkdirAll(dir)
	for _, seg := range kept {
		for _, f := range seg.all() {
			from := path.Join(r.groupDir(g), f.name)
			if _, absent := fsys.Stat(from); err == nil && (absent == nil || !f.sparse) {
				err = wal.LinkOrCopy(fsys, from, path.Join(dir, f.name))
			}
		}
	}
	if keep > 0 {
		seg := &kept[keep-1]
		start, b.last.Index = seg.NextOffset, seg.LastIndex
		err = cmp.Or(err, r.Index(g, seg, func(_ int64, row *Row) error {
			if row != nil {
				b.last = wal.Position{Index: max(b.last.Index, row.Index), Term: row.Term}
			}
			return nil
		}))
	}
	b.run.NextOffset = start
	b.x.next = SegmentState{Segments: kept, Last: b.last, NextOffset: start, Generation: old.Generation,
		GoneTo: old.GoneTo, CleanedTo: min(old.CleanedTo, start), IndexedFrom: min(old.IndexedFrom, start)}
	if files := r.catalog.files(); old.logged.last > 0 && len(files) > 0 {
		b.x.next.logged = old.logged.union(generations{files[0].Gen, files[len(files)-1].Gen})
	}
	return b, err
}

// Add appends the group's next batch, and retains data. The batches of the linked segments must be passed too: they are not
// written, but their transactions are tracked.
func (b *Rebuilder) Add(h *batch.Header, data []byte) error {
	row, aborted := b.txns.Take(h, data)
	if int64(h.BaseOffset) < b.run.NextOffset {
		return nil
	}
	if aborted {
		b.run.Aborted = append(b.run.Aborted, row)
	}
	b.last = wal.Position{Index: b.last.Index + 1, Term: max(b.last.Term, wal.Term(max(h.LeaderEpoch, 0)))}
	b.run.Entries = append(b.run.Entries, SegmentEntry{Entry: wal.Entry{Index: b.last.Index, Term: b.last.Term, Data: data},
		BaseOffset: int64(h.BaseOffset), LastOffset: int64(h.LastOffset()), MaxTimestamp: int64(h.MaxTimestamp)})
	b.bytes += len(data)
	if b.bytes < rebuildRun {
		return nil
	}
	return b.write(Holes{})
}

// Roll ends the open segment before an offset.
func (b *Rebuilder) Roll(next int64) error {
	if next <= b.run.NextOffset {
		return nil
	}
	return b.write(Holes{NextOffset: next, Sealed: true})
}

func (b *Rebuilder) write(h Holes) error {
	p := b.x.p
	h.Last = b.last
	b.run.Holes, b.x.entries = &h, b.run.Entries
	err := b.x.write(p.fs, &b.run)
	if err == nil {
		err = vfs.SyncAll(p.fs, p.unsynced())
	}
	p.synced()
	p.closeFiles()
	b.run.Entries = nil
	b.run.Aborted = nil
	b.bytes = 0
	return err
}

// Finish makes the directory durable. Its last entry, which it returns, is after known.
func (b *Rebuilder) Finish(name string, next int64, known wal.Position,
	checkpoint func(last wal.Position) []byte) (wal.Position, error) {
	b.last = wal.Position{Index: max(b.last.Index, known.Index) + 1, Term: max(b.last.Term, known.Term, 1)}
	err := b.write(Holes{NextOffset: next, Sealed: true})
	b.x.next.Name, b.x.next.Checkpoint = name, checkpoint(b.last)
	return b.last, errors.Join(err, wal.ReplaceFile(b.x.p.fs, b.x.p.dir, manifestName, encodeManifest(&b.x.next)))
}

// Epoch returns the lowest leader epoch that the next batch may have.
func (b *Rebuilder) Epoch() kafka.LeaderEpoch { return kafka.LeaderEpoch(b.last.Term) }
