package segment

import (
	"fmt"
	"maps"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// compactParts puts at most some parts of a compaction into force. It returns the last one, if any, and the work.
func compactParts(t *testing.T, s *Segments, job CleanJob, parts int) (last *Cleaned, work int64) {
	t.Helper()
	c, err := NewCleaning(s.Reader(), job)
	disktest.Must(t, err)
	for c != nil && parts > 0 && (last == nil || last.More) {
		n, done, err := c.Step(1 << 20)
		disktest.Must(t, err)
		work += n
		if done == nil {
			continue
		}
		if len(done.Old) == 0 {
			break
		}
		if _, ok, err := s.Replace(done); !ok || err != nil {
			t.Fatal(ok, err)
		}
		c.Continue()
		last = done
		parts--
	}
	return last, work
}

// Compactions of random histories are interrupted between their parts, while the log grows and tombstones expire.
func TestInterruptedCompactions(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	interrupted := 0
	for seed := range uint64(8) {
		disk, h := memfs.NewMem(), newHistory(seed)
		for round := range int64(24) {
			s := openSegments(t, disk)
			if seed > 0 { // otherwise as below feature level 7
				s.RecordProgress()
			}
			mustAppend(t, s, h.append(append(h.entries(8), h.other(true))...))
			job := CleanJob{Group: 2, UpTo: h.offset, Now: round * markerRest, SegmentBytes: 300, Parts: 4, DirtyBytes: 500}
			if last, _ := compactParts(t, s, job, 1+h.rng.IntN(3)); last != nil && last.More {
				interrupted++
			}
			st := s.Groups()[2]
			got, err := inLog(disk, st)
			if want := h.values(h.left()); err != nil || !maps.Equal(h.values(got), want) {
				t.Fatalf("seed %d, round %d: the values are\n%v\nwant\n%v\n%v", seed, round, h.values(got), want, err)
			}
			if seed == 0 && st.version() == manifestVersion {
				t.Fatal("earlier releases cannot read the manifest")
			}
			if round%6 == 5 {
				checkCommitted(t, disk, st, h)
			}
			s.Close()
		}
		verifySegments(t, disk)
	}
	if interrupted < 50 {
		t.Errorf("only %d compactions were interrupted", interrupted)
	}
}

// appendKeys appends a sealed segment with the keys from first on.
func appendKeys(t *testing.T, s *Segments, h *history, first, count int) {
	var records []batch.Record
	for i := range count {
		records = append(records, batch.Record{Key: fmt.Appendf(nil, "%08d", first+i), Value: []byte("v")})
	}
	mustAppend(t, s, h.append(h.add(batch.Build(batch.Params{}, records), count), h.other(true)))
}

func TestCompactionResumes(t *testing.T) {
	t.Parallel()
	work := func(partsPerStart int) (total int64) {
		disk, h := memfs.NewMem(), newHistory(1)
		s := openSegments(t, disk)
		for i := range 32 {
			appendKeys(t, s, h, 100*i, 100)
		}
		compactParts(t, s, CleanJob{Group: 2, UpTo: h.offset, KeyBuffer: 1 << 20}, 1)
		appendKeys(t, s, h, 0, 100)
		for range 8 {
			s = openSegments(t, disk)
			s.RecordProgress()
			last, n := compactParts(t, s, CleanJob{Group: 2, UpTo: h.offset, Parts: 8}, partsPerStart)
			total += n
			if !last.More {
				return total
			}
		}
		t.Fatal("the compaction does not end")
		return 0
	}
	if once, restarted := work(8), work(2); restarted > once*11/10 {
		t.Errorf("%d bytes with restarts, %d without", restarted, once)
	}
}

func TestResumedCompactionKeepsCommitMarker(t *testing.T) {
	t.Parallel()
	disk, h, p := memfs.NewMem(), newHistory(1), batch.Producer{ID: 9, Epoch: 1}
	s := openSegments(t, disk)
	record := batch.Build(batch.Params{Producer: &p, Transactional: true}, []batch.Record{{Key: []byte("k"), Value: []byte("v")}})
	mustAppend(t, s, h.append(h.add(record, 1), h.other(true), h.add(batch.BuildMarker(p, batch.Marker{Commit: true}, 5), 1)))
	for round := range 12 {
		s = openSegments(t, disk)
		s.RecordProgress()
		appendKeys(t, s, h, round, 1)
		compactParts(t, s, CleanJob{Group: 2, UpTo: h.offset, Now: int64(round) * markerRest, Parts: 100}, 1)
	}
	if got, err := inLog(disk, s.Groups()[2]); got[0] != "k=v" || got[1] != "marker" {
		t.Errorf("the log has %v (%v)", got, err)
	}
}

func TestKeyMapUsesItsMemory(t *testing.T) {
	t.Parallel()
	for _, keys := range []int64{1, 5000, 70_000} {
		bytes := keyMapBytes(keys)
		m, peak := newKeyMap(bytes), 0
		for room := true; room; {
			before := len(m.slots)
			room = m.put(fmt.Append(nil, m.used), 1)
			if len(m.slots) > before {
				peak = before + len(m.slots)
			}
		}
		if int64(m.used) < keys || int64(peak)*slotSize > bytes || m.newest([]byte("0")) != 1 {
			t.Errorf("%d bytes hold %d keys in up to %d slots", bytes, m.used, peak)
		}
	}
}

func TestCompactionSplitsBatchWithManyKeys(t *testing.T) {
	t.Parallel()
	const keys = 2000
	for _, transactional := range []bool{false, true} {
		disk, h, p := memfs.NewMem(), newHistory(1), batch.Producer{ID: 9, Epoch: 1}
		s := openSegments(t, disk)
		s.RecordProgress()
		appendKeys(t, s, h, 0, keys)
		var tombstones []batch.Record
		for i := 1; i < keys; i++ {
			tombstones = append(tombstones, batch.Record{Key: fmt.Appendf(nil, "%08d", i)})
		}
		b := batch.Build(batch.Params{Producer: &p, Transactional: transactional}, tombstones)
		mustAppend(t, s, h.append(h.add(b, keys-1), h.add(batch.BuildMarker(p, batch.Marker{Commit: true}, 5), 1), h.other(true)))
		for round := range int64(20) {
			appendKeys(t, s, h, keys, 1)
			compactParts(t, s, CleanJob{Group: 2, UpTo: h.offset, Now: round * markerRest, SegmentBytes: 1000, Parts: 4}, 1+int(round%4))
		}
		got, err := inLog(disk, s.Groups()[2])
		if err != nil || len(got) != 2 || got[0] != "00000000=v" {
			t.Errorf("transactional: %v; %d records are left (%v)", transactional, len(got), err)
		}
	}
}
