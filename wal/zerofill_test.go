package wal

import (
	"errors"
	"syscall"
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

func TestFillFailures(t *testing.T) {
	if !vfs.CanReserve {
		t.Skip("files are filled when they are created")
	}
	for _, failure := range []error{syscall.ENOSPC, syscall.EIO} {
		mem := memfs.NewMem()
		l, _, err := Open(mem, "wal", Options{FileSize: 64 << 10, FirstFile: 16 << 10})
		if err != nil {
			t.Fatal(err)
		}
		s := l.MakeSpare()
		s.FillLater()
		if err := errors.Join(s.Make(), s.Fill(fillUnit)); err != nil || !s.Unfilled() {
			t.Fatalf("after one piece: unfilled %v, error %v", s.Unfilled(), err)
		}
		mem.Before = func(op, _ string) error {
			if op == "write" {
				return failure
			}
			return nil
		}
		err = s.Fill(fillUnit)
		if failure == syscall.EIO {
			if fatal := (*FatalError)(nil); !errors.As(err, &fatal) {
				t.Errorf("EIO gave %v, want a FatalError", err)
			}
			continue
		}
		l.KeepSpare(s)
		if err != nil || s.Unfilled() || !l.Full() || mem.Remove(s.name) == nil {
			t.Errorf("ENOSPC gave %v and full %v; want a full log and no file", err, l.Full())
		}
	}
}

func TestOptionalFillSkipsCopyOnWrite(t *testing.T) {
	cow := &disktest.CopyOnWrite{FS: memfs.NewMem(), Room: 1 << 40}
	for disk, want := range map[vfs.FS]bool{memfs.NewMem(): vfs.CanReserve, cow: false} {
		m := newMixedLoad(t, disk)
		m.untilUnwritten()
		s := m.log.spareFile(1 << 20)
		disktest.Must(t, s.Make())
		if !s.FillOptional() || s.Unfilled() != want {
			t.Errorf("%T: optional %v, to be filled %v", disk, s.FillOptional(), s.Unfilled())
		}
	}
}
