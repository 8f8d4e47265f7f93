//go:build linux && !portable

package process

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

const hugePage = 2 << 20

// inHeap is an object whose address tells which of the process's mappings is the heap. The variable makes it
// escape from the stack.
var inHeap *byte

// hugePagesAllowed reports whether neither the system's operator nor GODEBUG has turned huge pages off.
func hugePagesAllowed() bool {
	mode, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	return err == nil && !bytes.Contains(mode, []byte("[never]")) && !strings.Contains(os.Getenv("GODEBUG"), "disablethp=1")
}

// collapseHeap moves the heap to huge pages where that takes no more memory. Batches pass through some hundred
// megabytes of it, and push the addresses of everything else out of the processor's translation cache. With 100 busy
// partitions in a virtual machine, huge pages give 3 to 4 % more throughput; with one, nothing. The runtime itself
// leaves this to the system, and many systems make huge pages only on request.
func collapseHeap() {
	inHeap = new(byte)
	collapse(mappingOf(uintptr(unsafe.Pointer(inHeap))))
}

// mappingOf returns the bounds of the mapping that contains an address, or zeros if they cannot be read.
func mappingOf(addr uintptr) (from, to uintptr) {
	maps, _ := os.ReadFile("/proc/self/maps")
	for line := range strings.Lines(string(maps)) {
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err == nil && from <= addr && addr < to {
			return from, to
		}
	}
	return 0, 0
}

// collapse makes a huge page of each aligned 2 MiB between two addresses that are wholly resident. It must not fill
// gaps: the runtime takes these for returned to the system, and would never return them again. It stops at the first
// error, which means that the system has no huge page to spare, or is older than Linux 6.1.
func collapse(from, to uintptr) {
	resident := make([]byte, hugePage/os.Getpagesize())
	for at := (from + hugePage - 1) &^ (hugePage - 1); at+hugePage <= to; at += hugePage {
		if _, _, errno := unix.Syscall(unix.SYS_MINCORE, at, hugePage, uintptr(unsafe.Pointer(&resident[0]))); errno != 0 {
			return
		}
		if slices.ContainsFunc(resident, func(page byte) bool { return page&1 == 0 }) {
			continue
		}
		// EAGAIN concerns only this piece: one of its pages is in use by a device, for example.
		if _, _, errno := unix.Syscall(unix.SYS_MADVISE, at, hugePage, unix.MADV_COLLAPSE); errno != 0 && errno != unix.EAGAIN {
			return
		}
	}
}
