//go:build linux && !portable

package process

import (
	"bytes"
	"os"
	"regexp"
	"strconv"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// hugeBytes returns how much of this process's memory is in huge pages.
func hugeBytes(t *testing.T) int {
	t.Helper()
	rollup, err := os.ReadFile("/proc/self/smaps_rollup")
	if err != nil {
		t.Fatal(err)
	}
	kb, _ := strconv.Atoi(string(regexp.MustCompile(`AnonHugePages:\s+(\d+)`).FindSubmatch(rollup)[1]))
	return kb << 10
}

// residentPieces maps and fills n aligned pieces of the size of a huge page.
func residentPieces(t *testing.T, n int) (pieces []byte, from uintptr) {
	t.Helper()
	raw, err := unix.Mmap(-1, 0, (n+1)*hugePage, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Munmap(raw) })
	pieces = raw[-uintptr(unsafe.Pointer(&raw[0]))&(hugePage-1):][:n*hugePage]
	for i := range pieces {
		pieces[i] = 7
	}
	return pieces, uintptr(unsafe.Pointer(&pieces[0]))
}

// TestCollapseFillsNoGap: a page that was returned to the system stays there.
func TestCollapseFillsNoGap(t *testing.T) {
	pieces, from := residentPieces(t, 2)
	page := os.Getpagesize()
	if err := unix.Madvise(pieces[hugePage+page:][:page], unix.MADV_DONTNEED); err != nil {
		t.Fatal(err)
	}
	collapse(from, from+2*hugePage)
	var resident byte
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, from+hugePage+uintptr(page), uintptr(page), uintptr(unsafe.Pointer(&resident))); errno != 0 {
		t.Fatal(errno)
	}
	if resident&1 != 0 {
		t.Error("the page is resident again")
	}
}

// TestCollapseHeap: what is in use of the heap ends up in huge pages, and keeps its content.
func TestCollapseHeap(t *testing.T) {
	probe, _ := residentPieces(t, 1)
	if err := unix.Madvise(probe, unix.MADV_COLLAPSE); err != nil {
		t.Skipf("this system makes no huge pages: %v", err)
	}
	const size = 16 * hugePage
	inUse := bytes.Repeat([]byte{7}, size)
	collapseHeap()
	if huge := hugeBytes(t); huge < size/2 {
		t.Errorf("%d MiB are in huge pages, although %d are in use", huge>>20, size>>20)
	}
	if bytes.Count(inUse, []byte{7}) != size {
		t.Error("the content has changed")
	}
}

func TestHugePagesCanBeTurnedOff(t *testing.T) {
	t.Setenv("GODEBUG", "disablethp=1")
	if hugePagesAllowed() {
		t.Error("GODEBUG is ignored")
	}
}
