package wal

import (
	"errors"
	"fmt"
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
)

func TestSecondCopy(t *testing.T) {
	disk, s := vfs.NewMem(), newScript(1)
	l, _ := mustOpen(t, disk, witnessed())
	var earlier []*vfs.Mem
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
