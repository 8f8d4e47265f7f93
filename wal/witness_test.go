package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

func witnessed() Options {
	o := small()
	o.Owner.Directory = DirectoryID{1}
	return o
}

// threeFiles returns a closed log with a group in each of three files, and its disk before the last round.
func threeFiles(t *testing.T) (disk, older *memfs.Mem) {
	disk = memfs.NewMem()
	for g := range GroupID(3) {
		l, _ := mustOpen(t, disk, witnessed())
		mustCommit(t, l, Write{Group: g + 2, Entries: entriesOf(1, 1, 2, 50)})
		older = disk.Kill()
		mustCommit(t, l, Write{Group: g + 2, HardState: &HardState{Term: 2}})
		disktest.Must(t, l.Close())
	}
	return disk, older
}

func wantRefusal(t *testing.T, disk *memfs.Mem, o Options, what string) {
	t.Helper()
	writes := disktest.CrashAt(disk, 1<<30)
	var corrupt *CorruptionError
	if _, _, err := Open(disk, "wal", o); !errors.As(err, &corrupt) || *writes > 0 {
		t.Errorf("%s: Open: %v, after %d writes", what, err, *writes)
	}
	if _, err := Read(disk, "wal", o.Owner, nil); !errors.As(err, &corrupt) {
		t.Errorf("%s: Read: %v", what, err)
	}
}

func TestIncompleteLogIsRefused(t *testing.T) {
	whole, older := threeFiles(t)
	for how, change := range map[string]func([]byte) []byte{
		"removed": func([]byte) []byte { return nil },
		"emptied": func(b []byte) []byte { return b[:0] },
		"cut":     func(b []byte) []byte { return b[:headerSize] },
		"zeroed":  func(b []byte) []byte { clear(b[:512]); return b },
	} {
		for set := 1; set < 15; set++ { // not all four
			disk := whole.Kill()
			for i, name := range []string{"wal/00000001.wal", "wal/00000002.wal", "wal/00000003.wal"} {
				if set&(1<<i) == 0 {
					continue
				}
				if b := change(disktest.Read(t, disk, name)); b != nil {
					disktest.Write(t, disk, "wal", path.Base(name), b)
				} else {
					disktest.Must(t, disk.Remove(name))
				}
			}
			if set >= 8 {
				disktest.Must(t, disk.Remove("wal.witness"))
			}
			if set != 8 {
				wantRefusal(t, disk, witnessed(), fmt.Sprintf("%s %04b", how, set))
			} else if _, r := mustOpen(t, disk, witnessed()); len(r.Groups) != 3 {
				t.Errorf("%d groups without the witness", len(r.Groups))
			}
		}
	}
	disktest.Write(t, older, ".", "wal.witness", disktest.Read(t, whole, "wal.witness"))
	wantRefusal(t, older, witnessed(), "an older version")
	o := witnessed()
	o.Owner = Owner{DirectoryID{2}, true}
	wantRefusal(t, whole, o, "another identity")
	wantRefusal(t, memfs.NewMem(), o, "nothing left")
}

// No crash, and no earlier version of the witness, makes a complete log look incomplete.
func TestCompleteLogIsAccepted(t *testing.T) {
	suite.Require(t, suite.Integration)
	disk := memfs.NewMem()
	rng := rand.New(rand.NewPCG(1, 1))
	s := newScript(1)
	var versions [][]byte
	disk.Before = func(op, name string) error {
		after := disk.Crash(rng, 0.5)
		if len(versions) > 0 && rng.IntN(2) == 0 {
			disktest.Write(t, after, ".", "wal.witness", versions[rng.IntN(len(versions))])
		}
		if _, _, err := Open(after, "wal", witnessed()); err != nil {
			t.Fatalf("crash before %s %s: %v", op, name, err)
		}
		return nil
	}
	for range 6 {
		l, _ := mustOpen(t, disk, witnessed())
		for range 20 {
			mustCommit(t, l, s.round()...)
			_, err := l.Reclaim()
			disktest.Must(t, errors.Join(err, l.EnsureRoom()))
			versions = append(versions, disktest.Read(t, disk, "wal.witness"))
		}
		disktest.Must(t, l.Close())
	}
}

// The round that replaces a retired file has state of any age. It is not cut off, even if the witness lags.
func TestIncompleteLogIsRefusedAfterRetirement(t *testing.T) {
	disk := memfs.NewMem()
	l, _ := mustOpen(t, disk, small())
	mustCommit(t, l, Write{Group: 2, HardState: &HardState{Term: 2, Vote: 1}})
	disktest.Must(t, l.Close())
	l, _ = mustOpen(t, disk, small())
	mustCommit(t, l, Write{Group: 3, HardState: &HardState{Term: 1}})
	if freed, err := l.Reclaim(); freed != 1 || err != nil {
		t.Fatal(freed, err)
	}
	disk = disk.Kill()
	disk.Flip(l.files[0].name, l.head-frameAlign+frameHead, 1)
	wantRefusal(t, disk, small(), "a corrupt last round")
}

// Overlapping rounds are synced in any order. After a kill, corruption is refused in exactly those that could have
// been acknowledged.
func TestIncompleteLogIsRefusedRightAfterARound(t *testing.T) {
	disk := memfs.NewMem()
	rng := rand.New(rand.NewPCG(2, 2))
	o := witnessed()
	l, _ := mustOpen(t, disk, o)
	for term := range Term(200) {
		w := []Write{{Group: 2, HardState: &HardState{Term: term + 1}}}
		if len(l.under) == 0 {
			disktest.Must(t, l.MakeRoom(&w[0]))
		}
		for range 3 - len(l.under) {
			l.Begin(w)
		}
		r := l.under[rng.IntN(len(l.under))]
		if r.written {
			continue
		}
		disktest.Must(t, r.Write())
		mustOpen(t, disk.Kill(), o)
		for len(l.under) > 0 && l.under[0].written {
			r, after := l.under[0], disk.Kill()
			after.Flip(r.f.name, r.at.Pos+frameHead, 1)
			wantRefusal(t, after, o, fmt.Sprint("the round at ", r.at))
			l.End(r)
		}
	}
	if l.Newest() < 2 {
		t.Error("no round began a new file")
	}
	disktest.Must(t, l.SyncWitness())
	if w, err := readWitness(disk.Crash(rng, 0), "wal"); err != nil || w.end != l.synced {
		t.Errorf("after a power failure the witness has %v, expected %v: %v", w.end, l.synced, err)
	}
}

func TestLostWitnessIsLogged(t *testing.T) {
	disk, _ := threeFiles(t)
	disktest.Must(t, disk.Remove("wal.witness"))
	o, lines := witnessed(), 0
	o.Owner.Started, o.Logf = true, func(string, ...any) { lines++ }
	mustOpen(t, disk, o)
	mustOpen(t, disk.Kill(), o)
	if lines != 1 {
		t.Errorf("two starts have logged %d lines", lines)
	}
}
