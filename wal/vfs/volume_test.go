package vfs_test

import (
	"errors"
	"testing"
	"time"

	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

func TestDevice(t *testing.T) {
	const ms, size = time.Millisecond, 1 << 20
	page := make([]byte, 4<<10)
	read := func(f vfs.File, p []byte, offset int64) error {
		_, err := f.ReadAt(p, offset)
		return err
	}
	writeDirect := func(fsys vfs.FS, f vfs.File) error { return vfs.Direct(fsys, f, "f", 1).WriteV([][]byte{page}, 0) }
	for name, c := range map[string]struct {
		do   func(vfs.FS, vfs.File) error
		want time.Duration
	}{
		"a small read costs a request": {func(_ vfs.FS, f vfs.File) error { return read(f, page, 0) }, 11 * ms},
		"a large read costs its bytes": {func(_ vfs.FS, f vfs.File) error { return read(f, make([]byte, size), 0) }, 1001 * ms},
		"a cached read is free": {func(_ vfs.FS, f vfs.File) error {
			return errors.Join(read(f, page, 0), read(f, page, 0))
		}, 11 * ms},
		"a direct write is not cached": {func(fsys vfs.FS, f vfs.File) error {
			return errors.Join(writeDirect(fsys, f), read(f, page, 0))
		}, 22 * ms},
		"a write waits behind reads": {func(fsys vfs.FS, f vfs.File) error {
			vfs.Prefetch(f, 0, size)
			return writeDirect(fsys, f)
		}, 1011 * ms},
		"buffered writes are merged": {func(_ vfs.FS, f vfs.File) error {
			return errors.Join(f.WriteV([][]byte{page}, 0), f.WriteV([][]byte{page}, 4<<10), f.Datasync())
		}, 11 * ms},
		"only the first sync of a reserved block writes the journal": {func(fsys vfs.FS, f vfs.File) error {
			return errors.Join(f.Truncate(0), vfs.Reserve(f, size), writeDirect(fsys, f), f.Datasync(), writeDirect(fsys, f), f.Datasync())
		}, 44 * ms},
		"parallel syncs share their latency": {func(fsys vfs.FS, f vfs.File) error {
			return vfs.SyncAll(fsys, []vfs.File{f, f, f})
		}, 31 * ms},
	} {
		fsys := vfs.NewFaults(memfs.NewMem())
		f, err := fsys.Create("f")
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Allocate(size); err != nil {
			t.Fatal(err)
		}
		var now time.Duration
		volume := vfs.Volume{Requests: 100, Bytes: size, Latency: ms, JournalWrites: 2}
		fsys.UseDevice(vfs.NewDevice(volume, func(step vfs.Step) { now += step(now) }))
		if err := c.do(fsys, f); err != nil || now != c.want {
			t.Errorf("%s: took %v, want %v: %v", name, now, c.want, err)
		}
	}
}
