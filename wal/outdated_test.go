package wal

import (
	"errors"
	"fmt"
	"path"
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

func TestSecondCopy(t *testing.T) {
	disk, s := memfs.NewMem(), newScript(1)
	l, _ := mustOpen(t, disk, witnessed())
	var earlier []*memfs.Mem
	for l.Newest() < 9 {
		earlier = append(earlier, disk.Kill())
		mustCommit(t, l, s.round()...)
		if l.Newest() < 7 {
			l.Sharing().Purge() // so that files are removed, not recycled
		}
		_, err := l.Reclaim()
		disktest.Must(t, errors.Join(err, l.EnsureRoom()))
		for i := len(earlier) - 1; i >= 0; i -= 7 {
			target := earlier[i].Kill()
			disktest.CopyOver(t, disk, target)
			if _, r := mustOpen(t, target.Kill(), witnessed()); !s.m.equal(r.Groups) {
				t.Fatalf("over copy %d: %s", i, s.m.differ(r.Groups))
			}
			for _, f := range l.files {
				incomplete := target.Kill()
				disktest.Must(t, incomplete.Remove(f.name))
				wantRefusal(t, incomplete, witnessed(), fmt.Sprintf("over copy %d, without %s", i, f.name))
			}
		}
	}
	disktest.CopyOver(t, earlier[1], disk)
	wantRefusal(t, disk, witnessed(), "an older copy over a newer directory")
}

// The journal has no witness, so its only file in use can be put back from a copy unnoticed.
func TestRoundsDoNotReturnWhenGenerationsRepeat(t *testing.T) {
	disk := memfs.NewMem()
	l, _ := mustOpen(t, disk, small())
	first := l.files[0].name
	old := disktest.Read(t, disk, first)
	write := func(l *Log, term Term, i Index) {
		mustCommit(t, l, Write{Group: 2, Entries: entriesOf(term, i, i, 900), Release: &Position{i - 1, term}})
		_, err := l.Reclaim()
		disktest.Must(t, errors.Join(err, l.EnsureRoom()))
	}
	for i := Index(1); l.Newest() < 3; i++ {
		write(l, 1, i)
	}
	for _, f := range l.files {
		disktest.Must(t, l.writeHeader(f, make([]byte, 64))) // as its retirement does
	}
	disktest.Write(t, disk, "wal", path.Base(first), old)

	l, _ = mustOpen(t, disk, small())
	for i := Index(1); l.Newest() < 5; i++ {
		write(l, 2, i)
		if _, r := mustOpen(t, disk.Kill(), small()); r.Groups[2].Last() != (Position{i, 2}) {
			t.Fatalf("after entry %d, the log ends at %+v", i, r.Groups[2].Last())
		}
	}
}
