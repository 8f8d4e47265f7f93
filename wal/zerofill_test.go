package wal

import (
	"errors"
	"syscall"
	"testing"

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
