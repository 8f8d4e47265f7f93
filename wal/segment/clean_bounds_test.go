package segment

import (
	"fmt"
	"maps"
	"math"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// TestCompactionBounds checks extreme configs: the largest delete.retention.ms keeps tombstones for ever, and
// the largest key buffer never gets full.
func TestCompactionBounds(t *testing.T) {
	disk, h := memfs.NewMem(), newHistory(1)
	s, err := OpenSegments(disk, "segments", nil)
	if err != nil {
		t.Fatal(err)
	}
	cleaned := int64(0)
	for now := int64(1000); now < 4000; now += 1000 {
		mustAppend(t, s, h.append(append(h.entries(30), h.other(true))...))
		cleaned = h.clean(cleaned, h.offset, now, 1<<40)
		if _, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: h.offset, Now: now, DeleteRetention: math.MaxInt64, SegmentBytes: 600, KeyBuffer: math.MaxInt64}); err != nil {
			t.Fatal(err)
		}
		if got, err := inLog(disk, s.Groups()[2]); err != nil || !maps.Equal(got, h.left()) {
			t.Fatalf("at %d left is\n%v\nwanted\n%v (%v)", now, got, h.left(), err)
		}
	}
	s.Close()
}

// TestCompactionOfLargeTransaction compacts transactions with more keys than there is memory for, part by
// part.
func TestCompactionOfLargeTransaction(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	f := newFeed(2)
	add := func(b []byte, n int64) SegmentEntry {
		batch.Stamp(b, kafka.Offset(f.offset), 1)
		f.index++
		f.offset += n
		return SegmentEntry{Entry: wal.Entry{Index: f.index, Term: 1, Data: b}, BaseOffset: f.offset - n, LastOffset: f.offset - 1, MaxTimestamp: 5}
	}
	p := batch.Producer{ID: 9, Epoch: 1}
	for range 2 {
		for from := 0; from < 2000; from += 100 {
			var rs []batch.Record
			for key := range 100 {
				rs = append(rs, batch.Record{Timestamp: 5, Key: []byte(fmt.Sprint(from + key)), Value: []byte(fmt.Sprint(f.offset + int64(key)))})
			}
			mustAppend(t, s, f.append(add(batch.Build(batch.Params{Producer: &p, Transactional: true}, rs), 100), f.other(from%500 == 0)))
		}
		mustAppend(t, s, f.append(add(batch.BuildMarker(p, batch.Marker{Commit: true}, 5), 1), f.other(true)))
	}
	at := int64(0)
	for round := 0; at < f.offset; round++ {
		done, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: f.offset, Now: 10, DeleteRetention: 1000, SegmentBytes: 100_000, KeyBuffer: 1})
		if err != nil || done == nil || done.CleanedTo <= at {
			t.Fatalf("round %d, after %d: %+v, %v", round, at, done, err)
		}
		at = done.CleanedTo
	}
	got, err := inLog(disk, s.Groups()[2])
	if err != nil || len(got) != 2000+2 {
		t.Errorf("%d records and markers are left (%v)", len(got), err)
	}
}

// TestCompactionStepsThroughTransaction checks that a committed transaction is read in several steps, not all
// at once.
func TestCompactionStepsThroughTransaction(t *testing.T) {
	disk := memfs.NewMem()
	s := openSegments(t, disk)
	defer s.Close()
	h, p := newHistory(1), batch.Producer{ID: 9, Epoch: 1}
	for key := range 100 {
		r := batch.Record{Timestamp: 5, Key: fmt.Append(nil, key), Value: make([]byte, 10_000)}
		mustAppend(t, s, h.append(h.add(batch.Build(batch.Params{Producer: &p, Transactional: true}, []batch.Record{r}), 1)))
	}
	mustAppend(t, s, h.append(h.add(batch.BuildMarker(p, batch.Marker{Commit: true}, 5), 1), h.other(true)))
	c, err := NewCleaning(NewSegmentReader(disk, "segments"), CleanJob{Group: 2, UpTo: h.offset, Now: 10, SegmentBytes: 1 << 20})
	disktest.Must(t, err)
	for done := (*Cleaned)(nil); done == nil; {
		n := int64(0)
		if n, done, err = c.Step(10_000); err != nil || n > 300_000 {
			t.Fatalf("%d bytes at once (%v)", n, err)
		}
	}
}

// TestCompactionBesideLongTransaction compacts a log in which others have written more keys than there is
// memory for while a transaction was open, whether this is committed or aborted.
func TestCompactionBesideLongTransaction(t *testing.T) {
	for _, commit := range []bool{true, false} {
		disk := memfs.NewMem()
		s := openSegments(t, disk)
		h := newHistory(1)
		keys := func(p batch.Params, from, n int) SegmentEntry {
			var rs []batch.Record
			for key := range n {
				rs = append(rs, batch.Record{Timestamp: 5, Key: fmt.Append(nil, from+key), Value: fmt.Append(nil, h.offset)})
			}
			return h.add(batch.Build(p, rs), n)
		}
		long, never := batch.Producer{ID: 9, Epoch: 1}, batch.Producer{ID: 10, Epoch: 1}
		mustAppend(t, s, h.append(keys(batch.Params{Producer: &long, Transactional: true}, 0, 1)))
		for from := 0; from < 4000; from += 100 {
			mustAppend(t, s, h.append(keys(batch.Params{}, from%2000, 100), h.other(from%500 == 0)))
		}
		mustAppend(t, s, h.append(h.add(batch.BuildMarker(long, batch.Marker{Commit: commit}, 5), 1)))
		undecided := h.offset
		mustAppend(t, s, h.append(keys(batch.Params{Producer: &never, Transactional: true}, 0, 1), keys(batch.Params{}, 0, 1000), h.other(true)))
		at := int64(0)
		for round := 0; at < undecided; round++ {
			done, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: h.offset, Now: 10, DeleteRetention: 1000, SegmentBytes: 100_000, KeyBuffer: 1})
			if err != nil || done == nil || done.CleanedTo <= at || done.CleanedTo > undecided {
				t.Fatalf("committed: %v, round %d, after %d: %+v, %v", commit, round, at, done, err)
			}
			at = done.CleanedTo
		}
		got, err := inLog(disk, s.Groups()[2])
		if err != nil || len(got) > 2000+1+1001+800 {
			t.Errorf("committed: %v, %d records and markers are left (%v)", commit, len(got), err)
		}
		for o := undecided - 1 - 2000; o < undecided-1; o++ {
			if got[o] == "" {
				t.Fatalf("committed: %v, offset %d is gone, and who reads committed records does not see what is newer yet", commit, o)
			}
		}
		s.Close()
	}
}

// TestCompactionBeforeOpenTransaction checks that there is no gap in front of an open transaction, even if all
// records there belong to an aborted one. Consumers of committed records read up to the open transaction, and
// some wait until they have got there.
func TestCompactionBeforeOpenTransaction(t *testing.T) {
	k := newKeyed(t)
	abort := func(id kafka.ProducerID) SegmentEntry {
		return k.add(batch.BuildMarker(batch.Producer{ID: id, Epoch: 1}, batch.Marker{}, 5), 1)
	}
	k.compact(0, k.put(1, "a", []byte("v")), k.put(1, "b", []byte("v")), k.put(2, "c", []byte("v")), abort(1))
	left, err := inLog(k.disk, k.s.Groups()[2])
	if err != nil || left[0] != "" || left[1] != "b=v" || left[2] != "c=v" {
		t.Errorf("a transaction is open from offset 2 on, and left is %v (%v)", left, err)
	}
}
