package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/vfs/memfs"
)

const testGroup wal.GroupID = 7

// fixture is a stored log, and what it should become.
type fixture struct {
	t       *testing.T
	store   *memstore.Memory
	log     storedLog
	start   int64
	next    int64
	open    segment.OpenTxns
	batches [][]byte
	aborted []segment.AbortedTxn
	random  *rand.Rand
}

func newFixture(t *testing.T, seed uint64) *fixture {
	f := &fixture{t: t, store: &memstore.Memory{}, random: rand.New(rand.NewPCG(seed, 1))}
	f.start = f.random.Int64N(3) * 100
	f.next = f.start
	return f
}

// addPiece stores batches of about a size, some of them in transactions that abort. A compacted piece has gaps.
func (f *fixture) addPiece(batches, size int, compacted bool) {
	base, rows := f.next, len(f.aborted)
	var piece [][]byte
	gap := func() {
		if compacted {
			f.next += f.random.Int64N(3)
		}
	}
	for range batches {
		gap()
		p, now := batch.Producer{ID: kafka.ProducerID(f.random.IntN(2))}, kafka.Timestamp(f.next*10)
		b := batch.BuildMarker(p, batch.Marker{}, now)
		if f.random.IntN(4) > 0 {
			b = batch.Build(batch.Params{Producer: &p, Transactional: true},
				[]batch.Record{{Timestamp: now, Value: make([]byte, size)}})
		}
		batch.Stamp(b, kafka.Offset(f.next), kafka.LeaderEpoch(1+f.next/50))
		h, _ := batch.ParseHeader(b)
		if row, aborted := f.open.Take(&h, b); aborted {
			f.aborted = append(f.aborted, row)
		}
		piece, f.next = append(piece, b), f.next+1
	}
	gap()
	if f.next == base {
		f.next++
	}
	u, err := remote.FromBatches(base, f.next, piece, f.aborted[rows:])
	if err != nil {
		f.t.Fatal(err)
	}
	u.Object.Key = fmt.Sprint("piece-", len(f.log.pieces))
	if err := f.store.Put(context.Background(), u.Object.Key, u.Object.Size, u.Open()); err != nil {
		f.t.Fatal(err)
	}
	f.log.pieces, f.batches = append(f.log.pieces, u.Object), append(f.batches, piece...)
}

func (f *fixture) download(segmentBytes int64) *download {
	f.log.checkpoint = fmt.Appendf([]byte{1}, `{"State":{"NextOffset":%d,"LogStart":%d}}`, f.next, f.start)
	return &download{birth: wal.Birth{Group: testGroup, Name: "t-0", Voters: []wal.ReplicaID{1}}, log: &f.log,
		seed: &cluster.Seed{Term: 1000, SegmentBytes: segmentBytes, SegmentMs: 300},
		open: func(string) (objectstore.Store, error) { return f.store, nil }}
}

// restore downloads the log. With crashes, the power fails after each part.
func (f *fixture) restore(segmentBytes int64, crashes bool) (s *segment.Segments, parts int) {
	disk := memfs.NewMem()
	d := f.download(segmentBytes)
	at := position{}
	for ; ; parts++ {
		if s == nil || crashes {
			var err error
			disk, d = disk.Crash(f.random, 0), f.download(segmentBytes)
			if s, err = segment.OpenSegments(disk, "segments", nil); err != nil {
				f.t.Fatal(err)
			}
			if st := s.Groups()[testGroup]; parts > 0 && (st.Last.Index > 0 || resume(st.Copy) != at) {
				f.t.Fatalf("found %+v and position %+v, expected %+v", st.Last, resume(st.Copy), at)
			}
		}
		p, err := d.next(context.Background(), at)
		if err != nil {
			f.t.Fatal(err)
		}
		if _, err := s.Append(p.SegmentAppend); err != nil {
			f.t.Fatal(err)
		}
		at = p.position
		if !p.Hold {
			return s, parts + 1
		}
	}
}

// check compares segments with the log, as a peer that copies them sees them.
func (f *fixture) check(s *segment.Segments) *segment.SegmentState {
	f.t.Helper()
	st, r := s.Groups()[testGroup], s.Reader()
	if st.NextOffset != f.next || st.Segments[0].Base != f.start || st.Last.Term != 1000 {
		f.t.Fatalf("offsets %d to %d in term %d, expected %d to %d", st.Segments[0].Base, st.NextOffset, st.Last.Term,
			f.start, f.next)
	}
	var batches [][]byte
	for from, offset := wal.Index(firstIndex), f.start; from <= st.Last.Index; {
		c, err := r.Entries(segment.CopyRange{Group: testGroup, From: from, UpTo: st.Last.Index, Offset: offset,
			MaxBytes: 1 << 20})
		if err != nil {
			f.t.Fatal(err)
		}
		for _, e := range c.Entries {
			from = e.Index + 1
			if e.BaseOffset >= 0 {
				batches, offset = append(batches, e.Data), e.LastOffset+1
			}
		}
		if c.Holes != nil {
			from, offset = c.Holes.Last.Index+1, c.Holes.NextOffset
		}
	}
	if !slices.EqualFunc(batches, f.batches, bytes.Equal) {
		f.t.Fatalf("%d batches differ from the %d that were stored", len(batches), len(f.batches))
	}
	var aborted []segment.AbortedTxn
	for i := range st.Segments {
		err := r.CheckTxns(testGroup, &st.Segments[i], func(a *segment.AbortedTxn) { aborted = append(aborted, *a) })
		if err != nil {
			f.t.Fatal(err)
		}
	}
	if !slices.Equal(aborted, f.aborted) {
		f.t.Fatalf("aborted transactions %v, expected %v", aborted, f.aborted)
	}
	return st
}

// TestDownloadResumes: a download that is interrupted after each part gives the same segments as one that is not.
func TestDownloadResumes(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		f := newFixture(t, seed)
		for range f.random.IntN(8) {
			compacted := seed%2 == 1 && f.random.IntN(2) == 0
			if n := f.random.IntN(12); n > 0 || compacted {
				f.addPiece(n, 100, compacted)
			}
		}
		segmentBytes := int64(1000)
		if seed < 2 { // pieces of several chunks
			f.addPiece(28, remote.ChunkSize/12, seed == 1)
			segmentBytes = remote.ChunkSize * 3 / 4
		}
		plain, _ := f.restore(segmentBytes, false)
		interrupted, parts := f.restore(segmentBytes, true)
		if a, b := f.check(plain), f.check(interrupted); !reflect.DeepEqual(a.Segments, b.Segments) ||
			!bytes.Equal(a.Checkpoint, b.Checkpoint) || (seed < 2 && parts < 2) {
			t.Fatalf("seed %d, %d parts:\n%+v\n%+v", seed, parts, a, b)
		}
	}
}

// TestDownloadNeverShortensTheLog: it fails, and names the object if there is one to name.
func TestDownloadNeverShortensTheLog(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	rewrite := func(change func([]byte) []byte) func(*fixture) error {
		return func(f *fixture) error {
			b, err := f.store.Get(ctx, "piece-1", 1<<20)
			b = change(slices.Clone(b))
			return errors.Join(err, f.store.Delete(ctx, "piece-1"),
				f.store.Put(ctx, "piece-1", int64(len(b)), bytes.NewReader(b)))
		}
	}
	drop := func(i int) func(*fixture) error {
		return func(f *fixture) error { f.log.pieces = slices.Delete(f.log.pieces, i, i+1); return nil }
	}
	for name, c := range map[string]struct {
		damage func(*fixture) error
		want   string
	}{
		"missing":   {func(f *fixture) error { return f.store.Delete(ctx, "piece-1") }, "piece-1"},
		"flipped":   {rewrite(func(b []byte) []byte { b[200] ^= 1; return b }), "piece-1"},
		"truncated": {rewrite(func(b []byte) []byte { return b[:len(b)-1] }), "piece-1"},
		"no first":  {drop(0), "piece-1"},
		"no middle": {drop(1), "piece-2"},
		"no last":   {drop(2), "end at offset"},
	} {
		f := newFixture(t, 1)
		for range 3 {
			f.addPiece(5, 100, false)
		}
		if err := c.damage(f); err != nil {
			t.Fatal(err)
		}
		if _, err := f.download(1000).next(ctx, position{}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, expected an error with %q", name, err, c.want)
		}
	}
}

// TestCopyEndsTransactions: under a new topic id, or without their coordinator, open transactions get their markers,
// and no producer is left.
func TestCopyEndsTransactions(t *testing.T) {
	t.Parallel()
	checkEndsTransactions(t, func(d *download) { d.birth.Topic = kafka.TopicID{1} })
	checkEndsTransactions(t, func(d *download) { d.seed.EndsTransactions = true })
}

func checkEndsTransactions(t *testing.T, prepare func(*download)) {
	t.Helper()
	f := newFixture(t, 1)
	f.start, f.next = 10, 10
	d := f.download(1000)
	prepare(d)
	f.log.committing = map[kafka.ProducerID]bool{6: true, 7: true}
	f.log.checkpoint = append([]byte{2}, `{"State":{"NextOffset":10,"LogStart":10,"Producers":{
		"5":{"Open":true,"TxnFirst":3},"6":{"Open":true,"TxnFirst":4},"7":{}}}}`...)
	p, err := d.next(context.Background(), position{})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range p.Entries {
		if h, ok := batch.ParseHeader(e.Data); ok {
			m, _ := batch.ParseMarker(e.Data)
			got = append(got, fmt.Sprint(h.BaseOffset, h.LeaderEpoch, h.ProducerID, m.Commit))
		}
	}
	if want := []string{"10 1000 5 false", "11 1000 6 true"}; !slices.Equal(got, want) {
		t.Errorf("markers %q, expected %q", got, want)
	}
	if want := []segment.AbortedTxn{{Producer: 5, First: 3, Last: 10, Stable: 4}}; !slices.Equal(p.Aborted, want) {
		t.Errorf("aborted %v, expected %v", p.Aborted, want)
	}
	if text := string(p.Checkpoint); !strings.Contains(text, `"NextOffset":12`) || strings.Contains(text, "TxnFirst") {
		t.Errorf("checkpoint %s", text)
	}
}
