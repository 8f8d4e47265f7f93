package segment

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
)

// TestSparseReservesAreAllocated: tools that copy a data directory may turn its zeros into holes.
func TestSparseReservesAreAllocated(t *testing.T) {
	t.Chdir(t.TempDir())
	if vfs.Margin(vfs.OS{}, ".") > 0 {
		t.Skip("blocks reserve nothing on a copy-on-write file system")
	}
	for start := range 2 {
		n, err := startNode(vfs.OS{}, newPromises(), 1)
		disktest.Must(t, err)
		n.segs.Close()
		disktest.Must(t, n.log.Close())
		for _, name := range []string{"data/wal/00000000.wal", "data/segments/reserve"} {
			var st syscall.Stat_t
			disktest.Must(t, syscall.Stat(name, &st))
			if st.Size == 0 || st.Blocks*512 < st.Size {
				t.Errorf("start %d: %s has %d blocks for %d bytes", start, name, st.Blocks, st.Size)
			}
			disktest.Must(t, errors.Join(os.Truncate(name, 0), os.Truncate(name, st.Size)))
		}
	}
}
