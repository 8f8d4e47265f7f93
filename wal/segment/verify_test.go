package segment_test

import (
	"testing"

	"chronik/wal/segment"
	"chronik/wal/verify"
	"chronik/wal/vfs"
)

func init() {
	segment.VerifyDir = func(t testing.TB, fsys vfs.FS) {
		t.Helper()
		r, err := verify.Verify(fsys, "data", nil)
		if err != nil {
			t.Fatal(err)
		}
		if r.Damaged() {
			t.Fatal(r.Problems)
		}
	}
}
