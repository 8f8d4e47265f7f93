package segment

import (
	"errors"
	"testing"
	"time"

	"chronik/wal"
	"chronik/wal/internal/disktest"
)

// Retention gives back the files of one group, old and new, while the manifest of another is corrupt.
func TestCorruptManifestPinsNoFilesOfOthers(t *testing.T) {
	t.Parallel()
	const small, manifest = 2, "data/segments/2/manifest"
	n, disk := mustStart(t, 1)
	n.fill(t, 2)
	_, err := n.segs.fold(small)
	disktest.Must(t, err)
	own, idle := int(n.log.Newest()), n.feeds[small]
	delete(n.feeds, small)
	n.create()
	n.fill(t, 20)
	disk.Flip(manifest, 20, 1)
	disktest.Must(t, errors.Join(disk.MkdirAll("backup"), disk.Link("data/"+keptPath(10), "backup/link")))

	o := n.log.Sharing().Options
	o.PurgeAfter = time.Hour
	n.log, _, err = wal.Open(disk, "data/wal", o)
	disktest.Must(t, err)
	n.segs, err = OpenSegments(disk, "data/segments", n.log.Sharing())
	disktest.Must(t, err)
	n.segs.Share()
	for range 3 {
		n.fill(t, 10)
		n.expire(t)
		n.wait(t, 3)
		if kept := filesEnding(disk, ".data"); len(kept) > own {
			t.Fatalf("the corrupt group has %d files, but %v are kept", own, kept)
		}
	}
	disk.Flip(manifest, 20, 1)
	n.feeds[small] = idle
	disktest.Must(t, n.restarted(t).check())
}
