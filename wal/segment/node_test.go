package segment

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

const testFileSize = 16 << 10

// node is a log and its segments with sharing, and what a broker would do to them.
type node struct {
	*promises
	fs   vfs.FS
	log  *wal.Log
	segs *Segments
	rng  *rand.Rand
	now  time.Duration
	tail map[wal.GroupID][]SegmentEntry // in the log, and not in segments

	fills *int // if set, spare files are filled in pieces, which it counts
}

// promises are what a node has acknowledged. They outlive it.
type promises struct {
	feeds map[wal.GroupID]*feed
	acked map[wal.GroupID]int64 // next offset
	start map[wal.GroupID]int64 // log start offset
	next  wal.GroupID
	// leftovers says that a copy may have brought back parts of deleted groups.
	leftovers bool
}

func newPromises() *promises {
	return &promises{map[wal.GroupID]*feed{}, map[wal.GroupID]int64{}, map[wal.GroupID]int64{}, 2, false}
}

func startNode(fsys vfs.FS, p *promises, seed uint64) (n *node, err error) {
	n = &node{promises: p, fs: fsys, rng: rand.New(rand.NewPCG(seed, 9)), tail: map[wal.GroupID][]SegmentEntry{}}
	dir, err := wal.OpenDir(fsys, "data", 1, wal.DirectoryID{1})
	if err != nil {
		return nil, err
	}
	_ = dir.Close()
	var found *wal.Recovery
	if n.log, found, err = wal.Open(fsys, "data/wal", wal.Options{FileSize: testFileSize, Files: 4, LargeEntry: 200,
		Crowd: 3, PurgeAfter: 5 * time.Second, Salt: 7}); err != nil {
		return nil, err
	}
	if n.segs, err = OpenSegments(fsys, "data/segments", n.log.Sharing()); err != nil {
		return nil, err
	}
	maps.DeleteFunc(n.segs.Damaged, func(id wal.GroupID, _ []*wal.CorruptionError) bool { return p.leftovers && p.feeds[id] == nil })
	if len(n.segs.Damaged) > 0 {
		return nil, fmt.Errorf("damaged: %v", n.segs.Damaged)
	}
	n.segs.Share()
	n.segs.RecordProgress()
	if err := n.segs.Settle(found.Groups); err != nil {
		return nil, err
	}
	return n, n.resume(found.Groups)
}

// resume continues with what was recovered, and deletes the groups that were being deleted.
func (n *node) resume(found map[wal.GroupID]*wal.GroupState) error {
	states := n.segs.Groups()
	for id := wal.GroupID(2); id < n.next; id++ {
		f, st := n.feeds[id], cmp.Or(states[id], &SegmentState{})
		if f == nil {
			if states[id] == nil && found[id] == nil {
				continue
			}
			if err := n.delete(id); err != nil {
				return err
			}
			continue
		}
		g := cmp.Or(found[id], &wal.GroupState{})
		if g.Base.Index > st.Last.Index {
			return fmt.Errorf("group %d: the log begins after %d, segments end at %d", id, g.Base.Index, st.Last.Index)
		}
		f.index, f.offset = st.Last.Index, st.NextOffset
		for _, e := range g.Entries[st.Last.Index-g.Base.Index:] {
			x := SegmentEntry{Entry: e, BaseOffset: -1, LastOffset: -1, Roll: len(e.Data) > 0 && e.Data[0] == 0xFF}
			if h, ok := batch.ParseHeader(e.Data); ok && !x.Roll {
				x.BaseOffset, x.LastOffset, x.MaxTimestamp = int64(h.BaseOffset), int64(h.LastOffset()), int64(h.MaxTimestamp)
				f.offset = x.LastOffset + 1
			}
			f.index, n.tail[id] = e.Index, append(n.tail[id], x)
		}
	}
	return nil
}

func (n *node) create() wal.GroupID {
	n.feeds[n.next] = newFeed(n.next)
	n.next++
	return n.next - 1
}

// write appends entries to a group's log.
func (n *node) write(id wal.GroupID, es ...SegmentEntry) error {
	ws := []wal.Write{{Group: id, HardState: &wal.HardState{Term: 1}}}
	for _, e := range es {
		ws[0].Entries = append(ws[0].Entries, e.Entry)
	}
	if err := n.log.Commit(ws); err != nil {
		return err
	}
	at := ws[0].At
	for _, e := range es {
		e.At, at = at, at.After(&e.Entry)
		n.tail[id] = append(n.tail[id], e)
	}
	n.acked[id] = n.feeds[id].offset
	return n.reclaim()
}

func (n *node) ensureRoom() error {
	if n.fills == nil {
		return n.log.EnsureRoom()
	}
	s := n.log.MakeSpare()
	if s == nil {
		return nil
	}
	s.FillLater()
	err := s.Make()
	for ; err == nil && s.Unfilled(); *n.fills++ {
		err = s.Fill(1)
	}
	n.log.KeepSpare(s)
	return err
}

func (n *node) reclaim() error {
	if err := n.ensureRoom(); err != nil {
		return err
	}
	_, err := n.log.Reclaim()
	return err
}

// flush moves the tails of groups to segments, as the segment writer does, and releases them.
func (n *node) flush(ids ...wal.GroupID) error {
	var as []SegmentAppend
	for _, id := range ids {
		if es := n.tail[id]; len(es) > 0 {
			as = append(as, SegmentAppend{Group: id, Name: n.feeds[id].name, Entries: es, LogStart: n.start[id],
				Checkpoint: fmt.Append(nil, es[len(es)-1].Index)})
		}
	}
	_, done, err := n.segs.Journal(as)
	if err != nil {
		return err
	}
	var releases []wal.Write
	for i, a := range as {
		if !done[i] {
			if _, err := n.segs.Append(a); err != nil {
				return err
			}
		}
		last := a.Entries[len(a.Entries)-1]
		n.tail[a.Group] = nil
		releases = append(releases, wal.Write{Group: a.Group, Release: &wal.Position{Index: last.Index, Term: last.Term}})
	}
	if err := n.log.Commit(releases); err != nil {
		return err
	}
	return n.reclaim()
}

func (n *node) ids() []wal.GroupID { return slices.Sorted(maps.Keys(n.feeds)) }

func (n *node) delete(id wal.GroupID) error {
	delete(n.feeds, id)
	delete(n.tail, id)
	if _, err := n.segs.Append(SegmentAppend{Group: id, Delete: true}); err != nil {
		return err
	}
	return n.log.Commit([]wal.Write{{Group: id, Drop: true}})
}

// collect lets a second pass, and does the background work.
func (n *node) collect() error {
	n.now += time.Second
	for _, pin := range n.log.Pinned() {
		if err := n.flush(pin.Group); err != nil {
			return err
		}
	}
	for work := SomeWork; work != NoWork; {
		var err error
		if work, err = n.segs.Collect(n.now); err != nil {
			return err
		}
	}
	for leaving := n.segs.Leaving(); leaving.Look(); {
		for more := true; more; {
			var err error
			if more, err = leaving.Free(true); err != nil {
				return err
			}
		}
	}
	return n.reclaim()
}

// step does one thing at random.
func (n *node) step() error {
	for len(n.feeds) < 4 {
		n.create()
	}
	ids := n.ids()
	id := ids[n.rng.IntN(len(ids))]
	f := n.feeds[id]
	switch k := n.rng.IntN(100); {
	case k < 50:
		return n.write(id, f.batch(1+n.rng.IntN(40)), f.batch(10+n.rng.IntN(30)))
	case k < 56:
		return n.write(id, f.batch(1), f.other(false), f.batch(1))
	case k < 62: // retention, for half of the groups
		if id%2 == 0 {
			n.start[id] = n.acked[id]
		}
		return n.write(id, f.other(true))
	case k < 80:
		return n.flush(id)
	case k < 85:
		return n.flush(ids...)
	case k < 87:
		return n.delete(id)
	}
	return n.collect()
}

// read returns the batches that a group has from an offset on, in segments and in the log.
func (n *node) read(id wal.GroupID, from int64) (map[int64][]byte, error) {
	out := map[int64][]byte{}
	for _, seg := range n.segs.Result(id).Segments {
		for at := max(from, seg.Base); at < seg.NextOffset; {
			bs, err := n.segs.Reader().Read(ColdRange{Group: id, Base: seg.Base, Generation: seg.Generation,
				Rows: seg.Rows, From: at, To: seg.NextOffset, MaxBytes: 3000, MinOne: true})
			if err != nil || len(bs) == 0 {
				return nil, errors.Join(err, fmt.Errorf("group %d has nothing at offset %d", id, at))
			}
			for _, b := range bs {
				h, _ := batch.ParseHeader(b)
				out[int64(h.BaseOffset)], at = b, int64(h.NextOffset())
			}
		}
	}
	for _, e := range n.tail[id] {
		out[e.BaseOffset] = e.Data
	}
	return out, nil
}

// check returns an error unless every acknowledged batch can be read.
func (n *node) check() error {
	for id, f := range n.feeds {
		have, err := n.read(id, n.start[id])
		if err != nil {
			return err
		}
		for offset := n.start[id]; offset < n.acked[id]; {
			if !bytes.Equal(have[offset], f.batches[offset]) {
				return fmt.Errorf("group %d has lost the batch at offset %d", id, offset)
			}
			h, _ := batch.ParseHeader(have[offset])
			offset = int64(h.NextOffset())
		}
		if st := n.segs.Groups()[id]; st != nil && st.Last.Index > 0 && string(st.Checkpoint) != fmt.Sprint(st.Last.Index) {
			return fmt.Errorf("group %d has the checkpoint of entry %s at entry %d", id, st.Checkpoint, st.Last.Index)
		}
	}
	return nil
}

// mustStart starts a node on a new disk, with some groups.
func mustStart(t *testing.T, groups int) (*node, *memfs.Mem) {
	t.Helper()
	disk := memfs.NewMem()
	n, err := startNode(disk, newPromises(), 1)
	disktest.Must(t, err)
	for range groups {
		n.create()
	}
	return n, disk
}

// fill writes large batches to all groups in turn, until the log has so many more files, and flushes them.
func (n *node) fill(t *testing.T, files uint64) {
	t.Helper()
	for end := n.log.Newest() + files; n.log.Newest() < end; {
		for _, id := range n.ids() {
			disktest.Must(t, n.write(id, n.feeds[id].batch(40), n.feeds[id].batch(40)))
		}
		disktest.Must(t, n.flush(n.ids()...))
	}
}

// wait lets some seconds pass.
func (n *node) wait(t *testing.T, seconds int) {
	t.Helper()
	for range seconds {
		disktest.Must(t, n.collect())
	}
}

func filesEnding(disk *memfs.Mem, suffix string) []string {
	return slices.DeleteFunc(disk.Names(), func(name string) bool { return !strings.HasSuffix(name, suffix) })
}
