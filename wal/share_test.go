package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// located returns the bytes at an entry's location.
func located(t *testing.T, disk vfs.FS, e *Entry) []byte {
	t.Helper()
	return disktest.Read(t, disk, e.At.File.Path())[e.At.Offset:][:len(e.Data)]
}

// TestLocations: a location names the entry's bytes, after a write and after a recovery, also of rewritten entries.
func TestLocations(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		disk, s := memfs.NewMem(), newScript(seed)
		l, _ := mustOpen(t, disk, small())
		for range 300 {
			ws := s.round()
			mustCommit(t, l, ws...)
			for _, w := range ws {
				for _, e := range w.Entries {
					e.At, w.At = w.At, w.At.After(&e)
					if !bytes.Equal(located(t, disk, &e), e.Data) {
						t.Fatalf("seed %d: entry %d is not at %v", seed, e.Index, e.At)
					}
				}
			}
			_, err := l.Reclaim()
			disktest.Must(t, errors.Join(err, l.EnsureRoom()))
		}
		_, found := mustOpen(t, disk, small())
		for _, g := range found.Groups {
			for _, e := range g.Entries {
				if e.At.File != nil && !bytes.Equal(located(t, disk, &e), e.Data) {
					t.Fatalf("seed %d: recovered entry %d is not at %v", seed, e.Index, e.At)
				}
			}
		}
	}
}

// TestTailHasNoLocation: the last round may be in the page cache only, so segments must not refer to it.
func TestTailHasNoLocation(t *testing.T) {
	t.Parallel()
	disk := memfs.NewMem()
	l, _ := mustOpen(t, disk, small())
	mustCommit(t, l, Write{Group: 2, Entries: entriesOf(1, 1, 1, 100)})
	mustCommit(t, l, Write{Group: 2, Entries: entriesOf(1, 2, 2, 100)})
	_, found := mustOpen(t, disk.Kill(), small())
	if es := found.Groups[2].Entries; es[0].At.File == nil || es[1].At.File != nil {
		t.Fatalf("the entries are at %v and %v", es[0].At, es[1].At)
	}
}

// TestClaimedFileIsKept: a claim succeeds until the file is retired, and then decides whether it is recycled.
func TestClaimedFileIsKept(t *testing.T) {
	t.Parallel()
	disk := memfs.NewMem()
	l, _ := mustOpen(t, disk, small())
	var firsts []Entry // of each file
	for i := Index(1); len(firsts) < 6; i++ {
		ws := []Write{{Group: 2, Entries: entriesOf(1, i, i, 3000), Release: &Position{i, 1}}}
		mustCommit(t, l, ws...)
		if e := ws[0].Entries[0]; len(firsts) < int(l.Newest()) {
			e.At = ws[0].At
			if len(firsts)%2 == 0 && !e.At.File.Claim() {
				t.Fatal("the newest file cannot be claimed")
			}
			firsts = append(firsts, e)
		}
		_, err := l.Reclaim()
		disktest.Must(t, errors.Join(err, l.EnsureRoom()))
	}
	for i, e := range firsts[:5] {
		if f := e.At.File; f.Claim() || f.Kept() != (i%2 == 0) || (f.Kept() && !bytes.Equal(located(t, disk, &e), e.Data)) {
			t.Errorf("file %d: claimed %v, kept %v", f.Gen, f.Claim(), f.Kept())
		}
	}
}

// TestAlignedRounds: large rounds end on a boundary, cost an eighth more at most, and are recovered.
func TestAlignedRounds(t *testing.T) {
	t.Parallel()
	disk := memfs.NewMem()
	o := Options{FileSize: 4 << 20}
	m := model{}
	l, _ := mustOpen(t, disk, o)
	for i, size := range []int{100, 33_000, 100, 70_000, 1000, 300_000, 1_100_000, 1_100_000, 1_100_000, 1_100_000} {
		w, before := Write{Group: 2, Entries: entriesOf(1, Index(i+1), Index(i+1), size)}, l.Bytes
		m.apply(w)
		mustCommit(t, l, w)
		if plain := frameSize(writeBytes(&w)); l.Bytes-before > plain+plain/8 || (size > 32<<10 && l.head%4096 != 0) {
			t.Errorf("a round of %d bytes takes %d, and ends at %d", size, l.Bytes-before, l.head)
		}
	}
	_, found := mustOpen(t, disk.Crash(rand.New(rand.NewPCG(1, 1)), 0), o)
	if why := m.differ(found.Groups); why != "" || found.TornBytes > 0 {
		t.Fatal(why, found.TornBytes)
	}
}
