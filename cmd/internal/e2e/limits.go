package e2e

import (
	"hash/crc32"
	"syscall"
	"testing"
)

func Crc32c(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// RaiseLimit allows this process to open n files. If that is not possible, the test is skipped.
func RaiseLimit(t testing.TB, n uint64) {
	t.Helper()
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		t.Fatal(err)
	}
	if l.Cur >= n {
		return
	}
	l.Cur = min(n, l.Max)
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &l); err != nil || l.Cur < n {
		Unavailable(t, "the limit of open files is too low (ulimit -n)")
	}
}
