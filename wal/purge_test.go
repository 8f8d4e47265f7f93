package wal

import (
	"bytes"
	"errors"
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// TestPurgeOfQuietLog: nothing overwrites a recycled file of a quiet log, so a purge must remove it.
func TestPurgeOfQuietLog(t *testing.T) {
	t.Parallel()
	secret := []byte("a record that must not stay")
	disk := memfs.NewMem()
	l, _ := mustOpen(t, disk, small())
	reclaim := func() {
		_, err := l.Reclaim()
		disktest.Must(t, errors.Join(err, l.EnsureRoom()))
	}
	for i := Index(1); l.Newest() < 5; i++ {
		es := entriesOf(1, i, i, 3000)
		copy(es[0].Data[1000:], secret)
		mustCommit(t, l, Write{Group: 2, Entries: es, Release: &Position{i, 1}})
		reclaim()
	}
	holders := func() (names []string) {
		for _, name := range disk.Names() {
			if bytes.Contains(disktest.Read(t, disk, name), secret) {
				names = append(names, name)
			}
		}
		return names
	}
	if len(holders()) == 0 {
		t.Fatal("no file has the record before the purge")
	}
	l.sharing.Purge()
	for range 10 {
		reclaim()
	}
	if names := holders(); l.sharing.Purging() || len(names) > 0 {
		t.Errorf("purging: %v; files with the record: %v", l.sharing.Purging(), names)
	}
}
