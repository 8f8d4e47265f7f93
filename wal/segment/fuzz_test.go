package segment

import (
	"errors"
	"hash/crc32"
	"testing"

	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// FuzzManifest reads arbitrary bytes as a manifest, with the checksum put right.
func FuzzManifest(f *testing.F) {
	disk := memfs.NewMem()
	s := openSegments(f, disk)
	feed := newFeed(2)
	mustAppend(f, s, feed.append(feed.batch(1), feed.other(true), feed.batch(2)))
	f.Add(disktest.Read(f, disk, "segments/2/manifest")[16:])
	f.Add(encodeManifest(&SegmentState{purgedTo: 3, resume: resumePoint{1, 2, []txnStart{{7, 0}}}})[16:])
	f.Add(encodeManifest(summarizedState(2, 3))[16:])
	f.Fuzz(func(t *testing.T, b []byte) {
		disk := memfs.NewMem()
		head := append([]byte(manifestMagic), make([]byte, 8)...)
		head[8] = manifestVersion
		le.PutUint32(head[12:], crc32.Checksum(b, castagnoli))
		disktest.Write(t, disk, "segments/2", manifestName, append(head, b...))
		var damage *wal.CorruptionError
		if _, err := OpenSegments(disk, "segments", nil); err != nil && !errors.As(err, &damage) {
			t.Fatal(err)
		}
	})
}

func FuzzScrubCursor(f *testing.F) {
	f.Add((&ScrubCursor{2, 3, 4, []ScrubPlace{{5, 6}}}).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, ok := decodeScrubCursor(b); ok && string(c.encode()) != string(b[:len(c.encode())]) {
			t.Errorf("%x is read as %+v", b, c)
		}
	})
}
