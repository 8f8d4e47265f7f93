package segment

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/vfs/memfs"
)

// cleanMarkers is what a compaction must do to the markers below an offset, before clean does what it must do to records: those that
// it found count. It says how many markers go.
func (h *history) cleanMarkers(below, upTo, now int64) (n int) {
	for _, x := range h.ended {
		switch {
		case x.gone, !x.committed, x.marker >= below:
		case slices.ContainsFunc(h.records, func(w *written) bool { return w.txn == x && !w.gone }):
		case x.horizon == 0:
			x.horizon = now + markerRest
		case x.horizon <= now && x.marker != upTo-1:
			x.gone = true
			n++
		}
	}
	return n
}

// slowPeer copies a log while it is compacted again and again.
type slowPeer struct {
	*testing.T
	disk *memfs.Mem
	copy *copying
}

func newSlowPeer(t *testing.T) *slowPeer {
	disk := memfs.NewMem()
	return &slowPeer{t, disk, newCopying(openSegments(t, disk))}
}

// goOn copies a few pieces. With the last one the peer has what everybody has, and the next copy begins; it says how many have ended.
func (p *slowPeer) goOn(leader *memfs.Mem, st *SegmentState, h *history) (ended int) {
	p.Helper()
	for range h.rng.IntN(20) {
		if p.copy.from > st.Last.Index {
			break
		}
		if err := p.copy.step(NewSegmentReader(leader, "segments"), st.Last.Index); err != nil {
			p.Fatal(err)
		}
	}
	if p.copy.from <= st.Last.Index {
		return 0
	}
	have := p.copy.s.Groups()[2]
	got, err := inLog(p.disk, have)
	if want := h.values(h.left()); err != nil || !maps.Equal(h.values(got), want) {
		p.Fatalf("a slow peer has\n%v\nwanted\n%v\n%v", h.values(got), want, err)
	}
	checkDecided(p.T, p.copy.s, h)
	p.copy.s.Close()
	*p = *newSlowPeer(p.T)
	return 1
}

// checkDecided: who reads the segments from the beginning takes no transaction for open that is decided.
func checkDecided(t *testing.T, s *Segments, h *history) {
	t.Helper()
	open := openBehind(s, s.Groups()[2])
	for id, first := range open.All() {
		if x := h.open[kafka.ProducerID(id)]; x == nil || first < x.first {
			t.Fatalf("the transaction of producer %d from offset %d on has lost its marker", id, first)
		}
	}
}

// keyed is a log that a test writes record by record, and compacts when it likes.
type keyed struct {
	*testing.T
	*history
	disk *memfs.Mem
	s    *Segments
	now  int64
}

func newKeyed(t *testing.T) *keyed {
	disk := memfs.NewMem()
	return &keyed{t, newHistory(1), disk, openSegments(t, disk), 0}
}

// put is a record, of a transaction when there is a producer.
func (k *keyed) put(id kafka.ProducerID, key string, value []byte) SegmentEntry {
	p := batch.Params{}
	if id != kafka.NoProducer {
		p.Producer, p.Transactional = &batch.Producer{ID: id, Epoch: 1, Sequence: -1}, true
	}
	return k.add(batch.Build(p, []batch.Record{{Timestamp: 5, Key: []byte(key), Value: value}}), 1)
}

func (k *keyed) commit(id kafka.ProducerID) SegmentEntry {
	return k.add(batch.BuildMarker(batch.Producer{ID: id, Epoch: 1}, batch.Marker{Commit: true}, 5), 1)
}

// compact adds a segment and compacts all; it says how many markers are left.
func (k *keyed) compact(after int64, es ...SegmentEntry) (markers int) {
	k.Helper()
	k.now += after
	mustAppend(k.T, k.s, k.append(append(es, k.put(kafka.NoProducer, "last", []byte("v")), k.other(true))...))
	if _, err := compactOnce(k.disk, k.s, CleanJob{Group: 2, UpTo: k.offset, Now: k.now, SegmentBytes: 1 << 20, KeyBuffer: 1}); err != nil {
		k.Fatal(err)
	}
	left, err := inLog(k.disk, k.s.Groups()[2])
	if err != nil {
		k.Fatal(err)
	}
	for _, what := range left {
		if what == "marker" {
			markers++
		}
	}
	return markers
}

// TestMarkersGo: an application commits the offsets of one group again and again. After compaction, one
// record and its marker must be left.
func TestMarkersGo(t *testing.T) {
	k := newKeyed(t)
	var es []SegmentEntry
	for i := range 1000 {
		es = append(es, k.put(1, "group", fmt.Append(nil, i)), k.commit(1))
	}
	for i, want := range []int{1000, 1000, 1000, 1, 1} { // they are found empty by the second, and may go an hour later
		if n := k.compact([]int64{0, markerRest, markerRest - 1, 1, markerRest}[i], es...); n != want {
			t.Errorf("%d markers are left after compaction %d, wanted are %d", n, i+1, want)
		}
		es = nil
	}
}

// TestCopyBehindMarker: a peer has copied a record when the marker of its transaction is removed. The peer
// knows of the removal of a later tombstone, which was before its copy began. It must still notice the
// removal of the marker.
func TestCopyBehindMarker(t *testing.T) {
	k := newKeyed(t)
	k.compact(0, k.put(1, "a", []byte("1")), k.put(kafka.NoProducer, "b", make([]byte, 300)), k.commit(1), k.put(kafka.NoProducer, "gone", nil))
	k.compact(1)
	peer, leader := newCopying(openSegments(t, memfs.NewMem())), NewSegmentReader(k.disk, "segments")
	copyTo := func(done func() bool) {
		for !done() {
			if err := peer.step(leader, k.index); err != nil {
				t.Fatal(err)
			}
		}
	}
	copyTo(func() bool { return peer.gone > 0 && peer.offset == 2 })
	k.compact(0, k.put(kafka.NoProducer, "a", []byte("2")))
	k.compact(0)
	if n := k.compact(markerRest); n != 0 {
		t.Fatal("the marker is still there")
	}
	copyTo(func() bool { return peer.from > k.index })
	checkDecided(t, peer.s, k.history)
}

// TestCopiedMarker copies a marker from a replica that may remove it already. Here it must stay until this
// replica may remove it.
func TestCopiedMarker(t *testing.T) {
	for _, has := range []int{0, 1} { // entries: the record of the transaction
		leader, k := newKeyed(t), newKeyed(t)
		es := []SegmentEntry{leader.put(1, "a", []byte("1")), leader.commit(1), leader.put(kafka.NoProducer, "a", []byte("2"))}
		if has > 0 {
			mustAppend(t, k.s, SegmentAppend{Group: 2, Name: "topic-2", Entries: es[:has]})
		}
		leader.compact(0, es...)
		leader.compact(0)
		if err := copyFrom(NewSegmentReader(leader.disk, "segments"), k.s, leader.index); err != nil {
			t.Fatal(err)
		}
		*k.feed = *leader.feed
		k.now = 10 * markerRest
		for i, after := range []int64{0, 0, markerRest - 1} {
			if k.compact(after) != 1 {
				t.Errorf("with %d entries before: it is gone after compaction %d", has, i+1)
			}
		}
		if k.compact(1) != 0 {
			t.Errorf("with %d entries before: it never goes", has)
		}
	}
}

// TestCopyBehindLostIndex: a peer has copied a record when its tombstone is removed. The index of the segment
// was lost meanwhile, so the original Raft index of the tombstone is unknown. The peer must still notice the
// removal.
func TestCopyBehindLostIndex(t *testing.T) {
	k := newKeyed(t)
	var es []SegmentEntry
	for range 9 {
		es = append(es, k.put(kafka.NoProducer, "b", make([]byte, 100)))
	}
	es = append(es, k.put(kafka.NoProducer, "a", []byte("1")), k.put(kafka.NoProducer, "b", make([]byte, 300)), k.put(kafka.NoProducer, "a", nil), k.other(true))
	mustAppend(t, k.s, k.append(es...))
	peer, leader := newCopying(openSegments(t, memfs.NewMem())), NewSegmentReader(k.disk, "segments")
	copyTo := func(done func() bool) {
		for !done() {
			if err := peer.step(leader, k.index); err != nil {
				t.Fatal(err)
			}
		}
	}
	copyTo(func() bool { return peer.offset >= 10 })
	k.compact(0)
	k.s.Close()
	if err := k.disk.Remove("segments/2/" + k.s.Groups()[2].Segments[0].files()[1]); err != nil {
		t.Fatal(err)
	}
	k.s = openSegments(t, k.disk)
	k.compact(1)
	copyTo(func() bool { return peer.from > k.index })
	left, err := inLog(peer.s.fs, peer.s.Groups()[2])
	if what, there := left[9]; there || err != nil {
		t.Fatalf("%q is there, and its tombstone is not: %v", what, err)
	}
}
