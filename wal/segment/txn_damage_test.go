package segment

import (
	"errors"
	"path"
	"slices"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// restoreAll has every index that was found damaged written anew.
func restoreAll(t *testing.T, s *Segments) {
	t.Helper()
	for g, list := range s.Damaged {
		for _, d := range list {
			for _, seg := range s.groups[g].state.Segments {
				if seg.TxnFile() == path.Base(d.File) {
					restore(t, s, &seg)
				}
			}
		}
	}
}

func restore(t *testing.T, s *Segments, seg *SegmentInfo) {
	t.Helper()
	x, why := s.RestoreTxns(2, seg.Base, seg.Generation)
	for done := false; !done && why == ""; {
		var err error
		if _, done, why, err = s.StepRestore(x); err != nil {
			t.Fatal(err)
		}
	}
	if why != "" {
		t.Fatal(why)
	}
}

// TestTxnDamage truncates, removes and changes .txn files. The start must find the damage, and reads must
// return correct results or an error meanwhile. The rebuilt file must be the same as before, byte for byte,
// even if other indexes are damaged, too, and the partition is written to.
func TestTxnDamage(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	refused := 0
	for seed := range suite.Size[uint64](t, 1, 2) {
		disk, s, h := aborting(t, seed, 9)
		st := *s.Groups()[2]
		s.Close()
		with := slices.DeleteFunc(slices.Clone(st.Segments), func(x SegmentInfo) bool { return x.Aborted == 0 })
		for k := range with {
			name := "segments/2/" + with[k].TxnFile()
			whole := disktest.Read(t, disk, name)
			for at := -1; at < len(whole); at += 1 + h.rng.IntN(9) {
				run := disk.Kill()
				b := slices.Clone(whole)
				switch {
				case at < 0:
					if err := run.Remove(name); err != nil {
						t.Fatal(err)
					}
				case at%2 == 0:
					disktest.Write(t, run, "segments/2", path.Base(name), b[:at])
				default:
					b[at] ^= 1 << h.rng.IntN(8)
					disktest.Write(t, run, "segments/2", path.Base(name), b)
				}
				s, err := OpenSegmentsToMend(run, "segments", nil)
				if err != nil || len(s.Damaged[2]) != 1 || path.Base(s.Damaged[2][0].File) != path.Base(name) {
					t.Fatalf("seed %d, %s at %d: %v, found is %v", seed, name, at, err, s.Damaged)
				}
				checkRefused(t, run, &st, h, &refused)
				if at%5 == 0 { // the segment is written on, and the damage stays
					fork := *h.feed
					mustAppend(t, s, fork.append(fork.txn(77), fork.end(77, false)))
				}
				now := *s.Groups()[2]
				restoreAll(t, s)
				if got := disktest.Read(t, run, name); !slices.Equal(got[:len(whole)], whole) {
					t.Fatalf("seed %d, %s at %d: written anew it differs", seed, name, at)
				}
				checkCommitted(t, run, &now, h)
				s.Close()
				if s = openSegments(t, run); len(s.Damaged) > 0 {
					t.Fatalf("seed %d: %v", seed, s.Damaged)
				}
				s.Close()
			}
		}
	}
	if refused == 0 {
		t.Error("nothing was refused")
	}
}

// checkRefused: what is answered is right, though an index is damaged.
func checkRefused(t *testing.T, disk *memfs.Mem, st *SegmentState, h *history, refused *int) {
	t.Helper()
	stable := h.offset
	for _, x := range h.open {
		stable = min(stable, x.first)
	}
	r := NewSegmentReader(disk, "segments")
	for from := int64(0); from < stable; from += 1 + h.rng.Int64N(5) {
		c, _ := planOf(st, from, stable)
		bs, rows, err := r.ReadCommitted(c)
		if err != nil {
			var damage *wal.CorruptionError
			if !errors.As(err, &damage) || path.Ext(damage.File) != ".txn" {
				t.Fatal(err)
			}
			*refused++
			continue
		}
		got, next := delivered(bs, rows, from)
		for _, w := range h.records {
			if w.offset >= from && w.offset < min(next, stable) && slices.Contains(got, w.offset) != (w.txn == nil || w.txn.committed) {
				t.Fatalf("from %d, with a damaged index: offset %d is wrong", from, w.offset)
			}
		}
	}
}

// TestTxnRestoreFollows checks that a .txn file can be rebuilt after compaction or retention has removed
// earlier data.
func TestTxnRestoreFollows(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(8) {
		disk, s, h := aborting(t, seed, 10)
		if seed%2 == 0 {
			if _, err := compactOnce(disk, s, CleanJob{Group: 2, UpTo: s.groups[2].state.Segments[4].NextOffset, DeleteRetention: 1 << 40, SegmentBytes: 900}); err != nil {
				t.Fatal(err)
			}
		} else {
			a := h.append(h.entries(3)...)
			a.LogStart = h.offset / 3
			mustAppend(t, s, a)
		}
		st := *s.Groups()[2]
		checkCommitted(t, disk, &st, h)
		for i := range st.Segments {
			if seg := &st.Segments[i]; seg.Aborted > 0 {
				disktest.Write(t, disk, "segments/2", seg.TxnFile(), nil)
				restore(t, s, seg)
			}
		}
		checkCommitted(t, disk, &st, h)
	}
}
