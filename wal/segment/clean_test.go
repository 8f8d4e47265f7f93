package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// written is a record of a random history, and what became of it.
type written struct {
	offset     int64
	key, value string // value "": a tombstone
	producer   kafka.ProducerID
	txn        *transaction // nil: in none
	horizon    *int64       // of its batch; 0: none yet
	gone       bool
	kept       bool // it was the last one that consumers of committed records could read; no later compaction knows that it was aborted
}

// transaction lies from its first record to its marker, -1: there is none yet.
type transaction struct {
	first, marker int64
	committed     bool
	horizon       int64 // of its marker; 0: none yet
	gone          bool  // its marker
}

// history makes a partition with keys that are written again and again, tombstones, and transactions that overlap.
type history struct {
	*feed
	rng     *rand.Rand
	records []*written
	ended   []*transaction
	open    map[kafka.ProducerID]*transaction
	all     []SegmentEntry
}

func newHistory(seed uint64) *history {
	return &history{feed: newFeed(2), rng: rand.New(rand.NewPCG(seed, 3)), open: map[kafka.ProducerID]*transaction{}}
}

func (h *history) add(b []byte, n int) SegmentEntry {
	batch.Stamp(b, kafka.Offset(h.offset), kafka.LeaderEpoch(h.term))
	h.index++
	e := SegmentEntry{Entry: wal.Entry{Index: h.index, Term: h.term, Data: b}, BaseOffset: h.offset, LastOffset: h.offset + int64(n) - 1, MaxTimestamp: h.time}
	h.offset += int64(n)
	return e
}

func (h *history) data() SegmentEntry {
	p := batch.Params{Codec: batch.Codec(h.rng.IntN(5))}
	w := written{producer: kafka.NoProducer, horizon: new(int64)}
	if h.rng.IntN(3) == 0 {
		w.producer = kafka.ProducerID(1 + h.rng.IntN(3))
		p.Producer, p.Transactional = &batch.Producer{ID: w.producer, Epoch: 1, Sequence: 5}, true
		if h.open[w.producer] == nil {
			h.open[w.producer] = &transaction{first: h.offset, marker: -1}
		}
		w.txn = h.open[w.producer]
	}
	var rs []batch.Record
	n := 1 + h.rng.IntN(4)
	for i := range n {
		h.time += int64(h.rng.IntN(9))
		x := w
		x.offset, x.key, x.value = h.offset+int64(i), fmt.Sprint("key", h.rng.IntN(40)), fmt.Sprint("value", h.offset+int64(i))
		r := batch.Record{Timestamp: kafka.Timestamp(h.time), Key: []byte(x.key), Value: []byte(x.value)}
		if h.rng.IntN(4) == 0 {
			x.value, r.Value = "", nil
		}
		rs = append(rs, r)
		h.records = append(h.records, &x)
	}
	return h.add(batch.Build(p, rs), n)
}

// marker ends a transaction, when one is open.
func (h *history) marker() (SegmentEntry, bool) {
	ids := slices.Sorted(maps.Keys(h.open))
	if len(ids) == 0 {
		return SegmentEntry{}, false
	}
	id := ids[h.rng.IntN(len(ids))]
	x := h.open[id]
	x.marker = h.offset
	kind := uint16(h.rng.IntN(2))
	x.committed = kind == 1
	delete(h.open, id)
	key := binary.BigEndian.AppendUint16([]byte{0, 0}, kind)
	b := batch.Build(batch.Params{Producer: &batch.Producer{ID: id, Epoch: 1, Sequence: -1}, Transactional: true, Control: true}, []batch.Record{{Timestamp: kafka.Timestamp(h.time), Key: key, Value: make([]byte, 6)}})
	h.ended = append(h.ended, x)
	return h.add(b, 1), true
}

func (h *history) entries(n int) (es []SegmentEntry) {
	for range n {
		switch h.rng.IntN(9) {
		case 0:
			es = append(es, h.other(true))
		case 1:
			if e, ok := h.marker(); ok {
				es = append(es, e)
			}
		case 2:
			es = append(es, h.other(false))
		default:
			es = append(es, h.data())
		}
	}
	if len(es) == 0 {
		es = append(es, h.other(false))
	}
	h.all = append(h.all, es...)
	return es
}

// clean is what a compaction up to an offset must do to the history: a naive one. It returns what is cleaned then.
func (h *history) clean(cleaned, upTo, now, retention int64) (end int64) {
	decided := func(w *written) bool { return w.txn == nil || w.txn.marker >= 0 && w.txn.marker < upTo }
	end = upTo
	newest := map[string]int64{}
	for _, w := range h.records {
		switch {
		case w.offset >= upTo:
		case !decided(w):
			end = min(end, w.txn.first)
		case w.txn == nil || w.txn.committed:
			newest[w.key] = w.offset
		}
	}
	if end <= cleaned {
		return cleaned
	}
	for _, w := range h.records {
		if w.kept = w.kept || w.offset == end-1; w.offset >= end-1 || w.gone {
			continue
		}
		w.gone = w.txn != nil && !w.txn.committed && !w.kept || newest[w.key] < end && // else who reads committed records does not see that one yet
			(newest[w.key] > w.offset || w.value == "" && *w.horizon > 0 && *w.horizon <= now)
	}
	for _, w := range h.records {
		if w.offset < end && !w.gone && w.value == "" && *w.horizon == 0 {
			*w.horizon = now + retention
		}
	}
	return end
}

// left is what must be in the log: records and markers, by offset.
func (h *history) left() map[int64]string {
	out := map[int64]string{}
	for _, w := range h.records {
		if !w.gone {
			out[w.offset] = w.key + "=" + w.value
		}
	}
	for _, x := range h.ended {
		if !x.gone {
			out[x.marker] = "marker"
		}
	}
	return out
}

// inLog reads everything from the first offset on, as a consumer does.
func inLog(fsys vfs.FS, st *SegmentState) (map[int64]string, error) {
	r := NewSegmentReader(fsys, "segments")
	out := map[int64]string{}
	for i := range st.Segments {
		seg := &st.Segments[i]
		for at := seg.Base; at < seg.End(); {
			bs, err := r.Read(ColdRange{Group: 2, Base: seg.Base, Generation: seg.Generation, Rows: seg.Rows, From: at, To: seg.NextOffset, MaxBytes: 300, MinOne: true})
			if err != nil {
				return nil, err
			}
			if len(bs) == 0 {
				return nil, fmt.Errorf("nothing is read at %d, the segment ends at %d", at, seg.End())
			}
			for _, b := range bs {
				head, _ := batch.ParseHeader(b)
				if int64(head.NextOffset()) <= at {
					return nil, fmt.Errorf("at %d a batch up to %d came", at, head.NextOffset())
				}
				for x, err := range batch.Records(b) {
					if err != nil {
						return nil, err
					}
					if out[int64(x.Offset)] = string(x.Key) + "=" + string(x.Value); head.Control() {
						out[int64(x.Offset)] = "marker"
					}
				}
				at = int64(head.NextOffset())
			}
		}
	}
	return out, nil
}

// TestCompaction compares compactions of random histories with a naive model. Exactly the newest committed
// record of each key must be left, at its offset, with tombstones and markers as long as they must stay. In
// between there are restarts, appends, copies to peers, and hours pass.
func TestCompaction(t *testing.T) {
	suite.Require(t, suite.Integration)
	markers, copies := 0, 0
	for seed := range uint64(60) {
		disk := memfs.NewMem()
		s := openSegments(t, disk)
		h := newHistory(seed)
		cleaned, now := int64(0), int64(100_000)
		slow := newSlowPeer(t)
		for round := range 12 {
			es := h.entries(5 + h.rng.IntN(25))
			res := mustAppend(t, s, h.append(es...))
			if now += int64(h.rng.IntN(1500)); h.rng.IntN(2) == 0 {
				now += int64(h.rng.IntN(2 * markerRest))
			}
			if h.rng.IntN(4) == 0 {
				s.Close()
				s = openSegments(t, disk)
			}
			upTo := int64(0)
			for _, seg := range res.Segments {
				if seg.Sealed && (h.rng.IntN(5) > 0 || seg.NextOffset <= cleaned) {
					upTo = seg.NextOffset
				} else {
					break
				}
			}
			done, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: upTo, Now: now, DeleteRetention: 300, SegmentBytes: 600, KeyBuffer: 1})
			if err != nil {
				t.Fatalf("seed %d, round %d: %v", seed, round, err)
			}
			if done != nil {
				if n := len(done.Old); n > 0 {
					markers += h.cleanMarkers(done.Old[n-1].NextOffset, upTo, now)
				}
				if cleaned = h.clean(cleaned, upTo, now, 300); cleaned != done.CleanedTo {
					t.Fatalf("seed %d, round %d: compacted up to %d, wanted is %d", seed, round, done.CleanedTo, cleaned)
				}
			}
			st := s.Groups()[2]
			got, err := inLog(disk, st)
			if want := h.left(); err != nil || !maps.Equal(got, want) {
				t.Fatalf("seed %d, round %d, up to %d: left is\n%v\nwanted\n%v\n%v", seed, round, upTo, got, want, err)
			}
			checkTimes(t, disk, st, h)
			checkCopies(t, disk, st, h)
			copies += slow.goOn(disk, st, h)
			if seed%4 == 0 { // each goes through the log once for every offset
				checkCommitted(t, disk, st, h)
			}
			if names, _ := disk.List("segments/2"); len(names) != filesOf(st) {
				t.Fatalf("seed %d: files are %v", seed, names)
			}
		}
		s.Close()
	}
	if markers < 40 || copies < 80 {
		t.Errorf("%d markers went, %d slow copies ended", markers, copies)
	}
}

// checkCopies: a peer that has nothing gets what is left; one that has a beginning of the whole history ends with the same
// newest values, whatever was forgotten meanwhile.
func checkCopies(t *testing.T, disk *memfs.Mem, st *SegmentState, h *history) {
	t.Helper()
	want := h.values(h.left())
	for _, part := range []int{0, h.rng.IntN(len(h.all) + 1)} {
		peer := memfs.NewMem()
		s := openSegments(t, peer)
		if part > 0 {
			a := SegmentAppend{Group: 2, Name: "topic-2", Entries: h.all[:part], Aborted: rowsIn(&OpenTxns{}, h.all[:part])}
			mustAppend(t, s, a)
		}
		if err := copyFrom(NewSegmentReader(disk, "segments"), s, st.Last.Index); err != nil {
			t.Fatalf("a peer with %d entries: %v", part, err)
		}
		if names, _ := peer.List("segments/2"); len(names) != filesOf(s.Groups()[2]) {
			t.Fatalf("files of the peer are %v", names)
		}
		s.Close()
		s = openSegments(t, peer)
		checkDecided(t, s, h)
		have := s.Groups()[2]
		got, err := inLog(peer, have)
		if err != nil || !maps.Equal(h.values(got), want) || have.Last.Index != st.Last.Index || have.NextOffset != st.NextOffset {
			t.Fatalf("a peer with %d entries of %d has\n%v\nwanted\n%v\nat %d-%d, wanted %d-%d (%v)", part, len(h.all), h.values(got), want, have.Last.Index, have.NextOffset, st.Last.Index, st.NextOffset, err)
		}
		if h.rng.IntN(12) == 0 {
			checkCommitted(t, peer, have, h)
		}
		if part == 0 && !maps.Equal(got, h.left()) {
			t.Fatalf("a peer without anything has\n%v\nwanted\n%v", got, h.left())
		}
	}
}

// values are the newest committed values of all keys, as a consumer that reads everything makes them out of the records.
func (h *history) values(log map[int64]string) map[string]string {
	out := map[string]string{}
	for _, w := range h.records {
		if _, there := log[w.offset]; !there || w.txn != nil && !w.txn.committed {
			continue
		}
		if out[w.key] = w.value; w.value == "" {
			delete(out, w.key)
		}
	}
	return out
}

// TestCompactionOfManyKeys compacts a log with more keys than there is memory for, part by part.
func TestCompactionOfManyKeys(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	add := func(key int) SegmentEntry {
		b := batch.Build(batch.Params{}, []batch.Record{{Timestamp: 5, Key: []byte(fmt.Sprint(key)), Value: []byte(fmt.Sprint(f.offset))}})
		batch.Stamp(b, kafka.Offset(f.offset), 1)
		f.index++
		f.offset++
		return SegmentEntry{Entry: wal.Entry{Index: f.index, Term: 1, Data: b}, BaseOffset: f.offset - 1, LastOffset: f.offset - 1, MaxTimestamp: 5}
	}
	newest := map[string]string{}
	for range 2 {
		for key := range 2000 {
			newest[fmt.Sprint(key)] = fmt.Sprint(f.offset)
			es := []SegmentEntry{add(key)}
			if key%300 == 299 {
				es = append(es, f.other(true))
			}
			mustAppend(t, s, f.append(es...))
		}
	}
	mustAppend(t, s, f.append(f.other(true)))
	rounds := 0
	for at := int64(0); at < f.offset; rounds++ {
		done, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: f.offset, Now: 10, SegmentBytes: 20_000, KeyBuffer: 1})
		if err != nil || done == nil || done.CleanedTo <= at {
			t.Fatalf("after %d: %+v, %v", at, done, err)
		}
		at = done.CleanedTo
	}
	got, err := inLog(disk, s.Groups()[2])
	if err != nil || len(got) != len(newest) || rounds < 4 {
		t.Fatalf("%d records are left after %d rounds, wanted are %d (%v)", len(got), rounds, len(newest), err)
	}
	for _, r := range got {
		if k, v, _ := strings.Cut(r, "="); newest[k] != v {
			t.Errorf("key %s has %s, wanted %s", k, v, newest[k])
		}
	}
}

// compactions is a short life with two compactions; it says what was promised, and what may have been when it was cut off.
func compactions(fsys vfs.FS, seed uint64) (states []map[int64]string, h *history) {
	h = newHistory(seed)
	s, err := OpenSegments(fsys, "segments", nil)
	promise := func() { states = append(states, h.left()) }
	promise()
	cleaned := int64(0)
	for round := range 3 {
		if err != nil {
			return states, h
		}
		a := h.append(append(h.entries(8), h.other(true))...)
		promise()
		if _, err = s.Append(a); err != nil {
			return states, h
		}
		upTo := h.offset
		states = states[len(states)-1:]
		cleaned = h.clean(cleaned, upTo, int64(1000*round), 1000)
		promise()
		if _, err = compactOnce(fsys, s, CleanJob{Group: 2, UpTo: upTo, Now: int64(1000 * round), DeleteRetention: 1000, SegmentBytes: 400, KeyBuffer: 1}); err != nil {
			return states, h
		}
		states = states[len(states)-1:]
	}
	s.Close()
	return states, h
}

// TestCompactionCrash simulates a power failure before each operation of a compaction. The log must be as it
// was before, or compacted, without other files.
func TestCompactionCrash(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(4) {
		disk := memfs.NewMem()
		total := disktest.CrashAt(disk, 1<<30)
		if _, h := compactions(disk, seed); h.offset < 20 {
			t.Fatal("too little was written")
		}
		for n := 0; n <= *total; n++ {
			for i, p := range []float64{0, 0.5, 1} {
				disk := memfs.NewMem()
				disktest.CrashAt(disk, n)
				states, _ := compactions(disk, seed)
				after := disk.Crash(rand.New(rand.NewPCG(seed<<32|uint64(n), uint64(i))), p)
				where := fmt.Sprintf("seed %d, operation %d of %d, p %v", seed, n, *total, p)
				s, err := OpenSegments(after, "segments", nil)
				if err != nil {
					t.Fatalf("%s: %v", where, err)
				}
				got, st := map[int64]string{}, s.Groups()[2]
				if st != nil {
					if got, err = inLog(after, st); err != nil {
						t.Fatalf("%s: %v", where, err)
					}
					if names, _ := after.List("segments/2"); len(names) != filesOf(st) {
						t.Fatalf("%s: files are %v", where, names)
					}
				}
				if !slices.ContainsFunc(states, func(want map[int64]string) bool { return maps.Equal(got, want) }) {
					t.Fatalf("%s: there is\n%v\npossible were\n%v", where, got, states)
				}
				s.Close()
			}
		}
	}
}

// TestCompactionNoRoom checks that a full disk ends a compaction, and that none of its files stay.
func TestCompactionNoRoom(t *testing.T) {
	disk := memfs.NewMem()
	faults := vfs.NewFaults(disk)
	s := openSegments(t, faults)
	h := newHistory(1)
	mustAppend(t, s, h.append(append(h.entries(40), h.other(true))...))
	before, _ := disk.List("segments/2")
	remove := faults.Add(vfs.Fault{Op: vfs.OpWrite, Name: "*-1.log", Err: syscall.ENOSPC})
	job := CleanJob{Group: 2, UpTo: h.offset, SegmentBytes: 1 << 20}
	if _, err := compactOnce(faults, s, job); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	if after, _ := disk.List("segments/2"); !slices.Equal(before, after) {
		t.Errorf("files are %v, before %v", after, before)
	}
	remove()
	if done, err := compactOnce(faults, s, job); err != nil || done == nil || done.Removed == 0 {
		t.Fatal(done, err)
	}
}

// TestReadWhileCompacted reads a range that was planned before a compaction.
func TestReadWhileCompacted(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	h := newHistory(2)
	var res SegmentResult
	for range 3 {
		res = mustAppend(t, s, h.append(append(h.entries(10), h.other(true))...))
	}
	named := res.Segments
	if _, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: h.offset, SegmentBytes: 1 << 20}); err != nil {
		t.Fatal(err)
	}
	h.clean(0, h.offset, 0, 0)
	left, r, found := h.left(), NewSegmentReader(disk, "segments"), 0
	for _, seg := range named {
		bs, err := r.Read(ColdRange{Group: 2, Base: seg.Base, Rows: seg.Rows, From: seg.Base, To: seg.NextOffset, MaxBytes: 1 << 20})
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range bs {
			for x := range batch.Records(b) {
				if left[int64(x.Offset)] == "" {
					t.Errorf("the record at %d is not there any more", x.Offset)
				}
				found++
			}
		}
	}
	if found != len(left) {
		t.Errorf("%d of %d records were read", found, len(left))
	}
}
