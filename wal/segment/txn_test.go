package segment

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path"
	"reflect"
	"slices"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// txn makes a batch of a transaction of a producer, end its marker.
func (f *feed) txn(id kafka.ProducerID) SegmentEntry {
	f.time += 3
	return f.stamped(batch.Build(batch.Params{Producer: &batch.Producer{ID: id, Epoch: 1}, Transactional: true}, []batch.Record{{Timestamp: kafka.Timestamp(f.time), Value: []byte("v")}}))
}

func (f *feed) end(id kafka.ProducerID, commit bool) SegmentEntry {
	f.time += 3
	return f.stamped(batch.BuildMarker(batch.Producer{ID: id, Epoch: 1}, batch.Marker{Commit: commit}, kafka.Timestamp(f.time)))
}

func (f *feed) stamped(b []byte) SegmentEntry {
	batch.Stamp(b, kafka.Offset(f.offset), kafka.LeaderEpoch(f.term))
	f.index++
	f.offset++
	f.batches[f.offset-1] = b
	return SegmentEntry{Entry: wal.Entry{Index: f.index, Term: f.term, Data: b}, BaseOffset: f.offset - 1, LastOffset: f.offset - 1, MaxTimestamp: f.time}
}

// rowsIn are the rows of the abort markers among entries.
func rowsIn(open *OpenTxns, es []SegmentEntry) (rows []AbortedTxn) {
	for i := range es {
		if h, ok := batch.ParseHeader(es[i].Data); ok && es[i].BaseOffset >= 0 {
			if a, aborted := open.Take(&h, es[i].Data); aborted {
				rows = append(rows, a)
			}
		}
	}
	return rows
}

// openBehind are the transactions that are open behind what is in segments.
func openBehind(s *Segments, st *SegmentState) (open OpenTxns) {
	for i := range st.Segments {
		scan, err := groupFiles{s.fs, s.groups[2].dir, &catalog{}}.scan(&st.Segments[i])
		if err != nil {
			panic(err)
		}
		for {
			_, b, err := scan.next()
			if err != nil {
				break
			}
			if h, ok := batch.ParseHeader(b); ok {
				open.Take(&h, b)
			}
		}
		scan.close()
	}
	return open
}

// filesOf is how many files a group has.
func filesOf(st *SegmentState) int {
	n := 1
	for i := range st.Segments {
		n += len(st.Segments[i].all())
	}
	return n
}

// planOf is what a replica asks for to read committed records.
func planOf(st *SegmentState, from, to int64) (ColdRange, bool) {
	i := slices.IndexFunc(st.Segments, func(x SegmentInfo) bool { return x.NextOffset > from })
	if i < 0 {
		return ColdRange{}, false
	}
	seg := &st.Segments[i]
	to = min(to, seg.NextOffset)
	return ColdRange{Group: 2, Base: seg.Base, Generation: seg.Generation, Rows: seg.Rows, From: from, To: to, MaxBytes: 200, MinOne: true, Txns: TxnFiles(st.Segments[i:], to)}, true
}

// delivered is what a client takes of an answer: it leaves out what the answer says was aborted. The batches from an offset on.
func delivered(batches [][]byte, rows []AbortedTxn, from int64) (out []int64, next int64) {
	slices.SortFunc(rows, func(a, b AbortedTxn) int { return int(a.First - b.First) })
	aborted := map[kafka.ProducerID]bool{}
	for _, b := range batches {
		h, _ := batch.ParseHeader(b)
		for len(rows) > 0 && rows[0].First <= int64(h.LastOffset()) {
			aborted[kafka.ProducerID(rows[0].Producer)] = true
			rows = rows[1:]
		}
		next = int64(h.NextOffset())
		if h.Control() {
			if m, _ := batch.ParseMarker(b); !m.Commit {
				delete(aborted, h.ProducerID)
			}
			continue
		}
		if h.Transactional() && aborted[h.ProducerID] {
			continue
		}
		for x := range batch.Records(b) {
			if int64(x.Offset) >= from {
				out = append(out, int64(x.Offset))
			}
		}
	}
	return out, next
}

// committed reads what a client that wants committed records only gets from an offset on.
func committed(r *SegmentReader, st *SegmentState, from, to int64) (out []int64, err error) {
	for from < to {
		c, ok := planOf(st, from, to)
		if !ok {
			break
		}
		bs, rows, err := r.ReadCommitted(c)
		if err != nil {
			return nil, err
		}
		if len(bs) == 0 { // a hole
			from = c.To
			continue
		}
		got, next := delivered(bs, rows, from)
		out, from = append(out, got...), next
	}
	return out, nil
}

// checkCommitted compares what clients get from any offset on with the history: everything that is left and committed, nothing else.
func checkCommitted(t *testing.T, disk *memfs.Mem, st *SegmentState, h *history) {
	t.Helper()
	stable := h.offset
	for _, x := range h.open {
		stable = min(stable, x.first)
	}
	r := NewSegmentReader(disk, "segments")
	there, err := inLog(disk, st)
	if err != nil {
		t.Fatal(err)
	}
	for from := h.rng.Int64N(4); from < stable; from += 1 + h.rng.Int64N(9) {
		var want []int64
		for _, w := range h.records {
			if _, ok := there[w.offset]; ok && w.offset >= from && w.offset < stable && (w.txn == nil || w.txn.committed) {
				want = append(want, w.offset)
			}
		}
		got, err := committed(r, st, from, stable)
		got = slices.DeleteFunc(got, func(o int64) bool { return o >= stable })
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("from %d: committed is read\n%v\nwanted\n%v\n%v", from, got, want, err)
		}
	}
}

// aborting is a history with many aborted transactions over several segments, rolled inside appends, too.
func aborting(t testing.TB, seed uint64, rounds int) (*memfs.Mem, *Segments, *history) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	h := newHistory(seed)
	for range rounds {
		mustAppend(t, s, h.append(h.entries(20)...))
	}
	return disk, s, h
}

// TestTxnRows checks that a segment has a row for each of its abort markers, however appends were divided.
// The manifest has version 3 only if there are rows.
func TestTxnRows(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	mustAppend(t, s, f.append(f.batch(1), f.txn(7), f.end(7, true)))
	if b := disktest.Read(t, disk, "segments/2/manifest"); b[8] != 1 {
		t.Fatalf("without an aborted transaction the manifest has version %d", b[8])
	}
	a := f.append(f.txn(7), f.txn(8), f.end(8, false), f.other(true), f.end(7, false), f.end(9, false), f.other(true), f.batch(1), f.txn(5), f.end(5, false))
	res := mustAppend(t, s, a)
	want := [][]AbortedTxn{{{8, 4, 5, 3}}, {{7, 3, 6, 7}, {9, 7, 7, 8}}, {{5, 9, 10, 11}}}
	for i := range res.Segments {
		var got []AbortedTxn
		if err := checkTxns(disk, "segments/2", &res.Segments[i], func(a *AbortedTxn) { got = append(got, *a) }); err != nil || !slices.Equal(got, want[i]) {
			t.Errorf("segment %d has %v, wanted %v (%v)", i, got, want[i], err)
		}
	}
	if b := disktest.Read(t, disk, "segments/2/manifest"); b[8] != 3 {
		t.Fatalf("the manifest has version %d", b[8])
	}
	s.Close()
	s = openSegments(t, disk.Crash(rand.New(rand.NewPCG(1, 1)), 0))
	if st := s.Groups()[2]; !reflect.DeepEqual(st.Segments, res.Segments) || st.IndexedFrom != 0 || len(s.Damaged) > 0 {
		t.Fatalf("after a restart: %+v, %v", st, s.Damaged)
	}
	a = f.append(f.batch(1))
	a.LogStart = 8
	res = mustAppend(t, openSegments(t, disk), a)
	if names, _ := disk.List("segments/2"); len(res.Segments) != 1 || len(names) != 4 {
		t.Errorf("after retention files are %v", names)
	}
	if got := TxnFiles([]SegmentInfo{{Aborted: 1, Stable: 5}, {Base: 10}, {Base: 20, Aborted: 2, Stable: 9}, {Base: 30, Aborted: 1, Stable: 40}}, 9); len(got) != 2 || got[1].Base != 20 {
		t.Errorf("searched are %v", got)
	}
}

// TestTxnCrash simulates a power failure before each operation of a log with aborted transactions. The next
// start must find rows for all markers that the manifest covers.
func TestTxnCrash(t *testing.T) {
	suite.Require(t, suite.Integration)
	live := func(disk *memfs.Mem) (promised int64) {
		s, err := OpenSegments(disk, "segments", nil)
		h := newHistory(3)
		for range 8 {
			if err != nil {
				return promised
			}
			a := h.append(h.entries(12)...)
			a.LogStart = max(0, h.offset-40)
			if _, err = s.Append(a); err == nil {
				promised = h.offset
			}
		}
		return promised
	}
	disk := memfs.NewMem()
	total := disktest.CrashAt(disk, 1<<30)
	live(disk)
	for n := 0; n <= *total; n++ {
		for i, p := range []float64{0, 0.5, 1} {
			disk := memfs.NewMem()
			disktest.CrashAt(disk, n)
			promised := live(disk)
			disk = disk.Crash(rand.New(rand.NewPCG(uint64(n), uint64(i))), p)
			s := openSegments(t, disk)
			st := s.Groups()[2]
			if len(s.Damaged) > 0 || st == nil && promised > 0 || st != nil && st.NextOffset < promised {
				t.Fatalf("operation %d: %v, %+v", n, s.Damaged, st)
			}
			if st == nil {
				continue
			}
			open, rows := OpenTxns{}, map[int64]int64{}
			for i := range st.Segments {
				seg := &st.Segments[i]
				n := int64(0)
				scan, err := groupFiles{disk, "segments/2", &catalog{}}.scan(seg)
				if err != nil {
					t.Fatal(err)
				}
				for {
					_, b, err := scan.next()
					if err != nil {
						break
					}
					if h, ok := batch.ParseHeader(b); ok {
						if _, aborted := open.Take(&h, b); aborted && int64(h.BaseOffset) >= st.IndexedFrom {
							n++
						}
					}
				}
				if rows[seg.Base] = n; n != seg.Aborted {
					t.Fatalf("operation %d: segment %d has %d rows and %d markers", n, seg.Base, seg.Aborted, n)
				}
			}
			if names, _ := disk.List("segments/2"); len(names) != filesOf(st) {
				t.Fatalf("operation %d: files are %v", n, names)
			}
			s.Close()
		}
	}
}

// TestTxnReplaced makes a plan for a read before a compaction. Reading it while files are replaced, and
// afterwards, must give correct results.
func TestTxnReplaced(t *testing.T) {
	suite.Require(t, suite.Integration)
	looked := 0
	for seed := range uint64(5) {
		disk, s, h := aborting(t, seed, 10)
		st := *s.Groups()[2]
		upTo := st.Segments[2].NextOffset
		h.clean(0, upTo, 0, 1<<40)
		stable := h.offset
		for _, x := range h.open {
			stable = min(stable, x.first)
		}
		look := func() {
			looked++
			for from := int64(0); from < stable; from += 1 + h.rng.Int64N(5) {
				got, err := committed(NewSegmentReader(disk, "segments"), &st, from, stable)
				if err != nil {
					t.Fatalf("seed %d, from %d: %v", seed, from, err)
				}
				for _, w := range h.records {
					there, is := slices.Contains(got, w.offset), w.txn == nil || w.txn.committed
					if w.offset >= from && w.offset < stable && (there && !is || !there && is && !w.gone) {
						t.Fatalf("seed %d, from %d: read is %v, wrong is offset %d", seed, from, got, w.offset)
					}
				}
			}
		}
		disk.Before = func(op, name string) error {
			if op == "remove" && path.Dir(name) == "segments/2" {
				look()
			}
			return nil
		}
		if _, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: upTo, DeleteRetention: 1 << 40, SegmentBytes: 900}); err != nil {
			t.Fatal(err)
		}
		disk.Before = nil
		look()
	}
	if looked < 30 {
		t.Errorf("looked %d times", looked)
	}
}

// opened is a file system that tells which files are opened.
type opened struct {
	vfs.FS
	tell func(name string)
}

func (o *opened) Open(name string) (vfs.File, error) {
	o.tell(name)
	return o.FS.Open(name)
}

// TestTxnReplacedBetween: a compaction takes effect after the batches were read, and before their aborted
// transactions are looked up. The new .txn files do not have the transactions that were removed from the
// batches, so these must be read again.
func TestTxnReplacedBetween(t *testing.T) {
	suite.Require(t, suite.Integration)
	replaced := 0
	for seed := range uint64(5) {
		first, s, h := aborting(t, seed, 10)
		st := *s.Groups()[2]
		s.Close()
		stable := h.offset
		for _, x := range h.open {
			stable = min(stable, x.first)
		}
		for range 25 {
			disk := first.Kill()
			s := openSegments(t, disk)
			c, err := NewCleaning(NewSegmentReader(disk, "segments"), CleanJob{Group: 2, UpTo: st.Segments[4].NextOffset, DeleteRetention: 1 << 40, SegmentBytes: 900})
			if err != nil {
				t.Fatal(err)
			}
			var done *Cleaned
			for done == nil {
				if _, done, err = c.Step(1 << 20); err != nil {
					t.Fatal(err)
				}
			}
			if len(done.Old) == 0 {
				break
			}
			o := &opened{FS: disk}
			o.tell = func(name string) {
				if path.Ext(name) == ".txn" && done != nil {
					if _, ok, err := s.Replace(done); err != nil || !ok {
						t.Fatal(ok, err)
					}
					done = nil
					replaced++
				}
			}
			from := h.rng.Int64N(stable)
			got, err := committed(NewSegmentReader(o, "segments"), &st, from, stable)
			if err != nil {
				t.Fatal(err)
			}
			for _, w := range h.records {
				if w.txn != nil && !w.txn.committed && w.offset < stable && slices.Contains(got, w.offset) {
					t.Fatalf("seed %d, from %d: read is %v, aborted is offset %d", seed, from, got, w.offset)
				}
			}
			s.Close()
		}
	}
	if replaced < 50 {
		t.Errorf("replaced %d times", replaced)
	}
}

// TestTxnLegacy: transactions that were aborted before there were .txn files have no rows, even after
// compactions and copies. Later ones have rows.
func TestTxnLegacy(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	a := f.append(f.txn(7), f.end(7, false), f.other(true))
	a.Aborted = nil
	mustAppend(t, s, a)
	s.Close()
	s = openSegments(t, disk)
	mustAppend(t, s, f.append(f.txn(7), f.end(7, false), f.batch(1), f.other(true), f.batch(1)))
	s.Close()
	s = openSegments(t, disk)
	if st := s.Groups()[2]; st.IndexedFrom != 2 || st.Segments[0].Aborted != 0 || st.Segments[1].Aborted != 1 {
		t.Fatalf("%+v", st)
	}
	if _, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: 5, DeleteRetention: 1 << 40, SegmentBytes: 1}); err != nil {
		t.Fatal(err)
	}
	st := s.Groups()[2]
	if st.IndexedFrom != 2 || st.Segments[0].Aborted != 0 || st.Segments[1].Aborted != 1 {
		t.Fatalf("compacted: %+v", st)
	}
	restore(t, s, &st.Segments[1])
	if _, err := disk.Stat("segments/2/" + st.Segments[0].TxnFile()); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}
