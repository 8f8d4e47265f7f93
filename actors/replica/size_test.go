package replica

import (
	"testing"
	"unsafe"
)

// TestReplicaFitsOneKiB: the allocator adds a header of 8 bytes, and its next size is an eighth larger.
func TestReplicaFitsOneKiB(t *testing.T) {
	if size := unsafe.Sizeof(Replica{}); size+8 > 1024 {
		t.Errorf("a replica takes %d bytes", size)
	}
}
