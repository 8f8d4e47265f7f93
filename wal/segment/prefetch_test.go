package segment

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
)

// cachedDisk models a page cache, byte by byte, and counts requests.
type cachedDisk struct {
	vfs.FS
	resident                                    map[string][]byte
	ranges, chunks, liveChunks, misses, lookups int
}

type cachedFile struct {
	vfs.File
	disk *cachedDisk
	name string
}

func (d *cachedDisk) Open(name string) (vfs.File, error) {
	f, err := d.FS.Open(name)
	if err != nil {
		return nil, err
	}
	if d.resident[name] == nil {
		d.resident[name] = make([]byte, testFileSize)
	}
	return &cachedFile{f, d, name}, nil
}

func (f *cachedFile) part(off, n int64) []byte {
	return f.disk.resident[f.name][min(off, testFileSize):min(off+n, testFileSize)]
}

func (f *cachedFile) load(off, n int64)          { copy(f.part(off, n), bytes.Repeat([]byte{1}, testFileSize)) }
func (f *cachedFile) Evict(off, n int64)         { clear(f.part(off, n)) }
func (f *cachedFile) Resident(off, n int64) bool { return bytes.IndexByte(f.part(off, n), 0) < 0 }

func (f *cachedFile) Prefetch(off, n int64) {
	f.disk.ranges++
	f.load(off, n)
}

func (f *cachedFile) LoadChunk(off int64) {
	f.disk.chunks++
	if !wal.IsKept(f.name) {
		f.disk.liveChunks++
	}
	f.load(off, vfs.ChunkSize)
}

func (f *cachedFile) ReadAt(p []byte, off int64) (int, error) {
	if !strings.HasPrefix(f.name, "data/wal") {
		f.disk.lookups++
	} else if !f.Resident(off, int64(len(p))) {
		f.disk.misses++
	}
	return f.File.ReadAt(p, off)
}

// catchUp reads the first segments of some groups in turn, and checks the batches. before is called for each read.
func catchUp(t *testing.T, n *node, window int64, groups []wal.GroupID,
	before func(*SegmentReader, streamKey)) (d *cachedDisk, reads int) {
	t.Helper()
	d = &cachedDisk{FS: n.fs, resident: map[string][]byte{}}
	r := n.segs.Reader()
	l := &Lookahead{Window: window}
	at := map[wal.GroupID]int64{}
	r.fs = d
	for ; ; reads++ {
		g := groups[reads%len(groups)]
		if at[g] == n.acked[g] {
			return d, reads
		}
		before(r, streamKey{g, at[g]})
		batches, err := r.Into(r.buffer, l).Read(ColdRange{Group: g, From: at[g], To: n.acked[g], MaxBytes: 5000})
		if err != nil || len(batches) == 0 {
			t.Fatalf("group %d, offset %d: %v", g, at[g], err)
		}
		for _, b := range batches {
			if !bytes.Equal(b, n.feeds[g].batches[at[g]]) {
				t.Fatalf("group %d: wrong batch at offset %d", g, at[g])
			}
			h, _ := batch.ParseHeader(b)
			at[g] = int64(h.NextOffset())
		}
		if l.Next != nil {
			l.Next.Run()
		}
	}
}

// withBacklog returns a node with four groups, each of which has a sealed segment in shared files.
func withBacklog(t *testing.T, files uint64) *node {
	t.Helper()
	n, _ := mustStart(t, 4)
	n.fill(t, files)
	for _, id := range n.ids() {
		disktest.Must(t, n.write(id, n.feeds[id].other(true)))
	}
	disktest.Must(t, n.flush(n.ids()...))
	return n
}

func TestCostOfCatchingUp(t *testing.T) {
	t.Parallel()
	const files = 200
	n := withBacklog(t, files)
	for _, c := range []struct {
		name   string
		groups int
		window int64
		chunks bool
	}{{"all", 4, 1 << 20, true}, {"one", 1, 1 << 20, false}, {"all, beside producers", 4, 0, false}} {
		d, reads := catchUp(t, n, c.window, n.ids()[:c.groups], func(*SegmentReader, streamKey) {})
		most := reads + reads/10
		if c.chunks {
			most = files + files/5
		}
		if d.ranges+d.chunks > most || (d.chunks > 0) != c.chunks || d.liveChunks > 0 || d.misses > 0 ||
			d.lookups > 2*reads+reads/5 {
			d.resident = nil
			t.Errorf("%s: %d reads cost %+v", c.name, reads, d)
		}
	}
}

func TestWrongBookmarksAreIgnored(t *testing.T) {
	t.Parallel()
	n, random := withBacklog(t, 8), rand.New(rand.NewPCG(1, 1))
	for range 50 {
		catchUp(t, n, 1<<20, n.ids(), func(r *SegmentReader, k streamKey) {
			x := func() int64 { return random.Int64N(20) }
			r.streams.put(k, bookmark{x(), x(), x(), x(), x()})
		})
	}
}

func TestLiveFilesAreNotReadInChunks(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 1)
	disktest.Must(t, n.write(2, n.feeds[2].batch(40)))
	at, d := n.tail[2][0].At, &cachedDisk{FS: disk, resident: map[string][]byte{}}
	(&Prefetch{fs: d, extents: []extent{{at.File, at.Offset, at.Offset + 100}}, chunks: true}).Run()
	if d.chunks != 0 || d.ranges != 1 {
		t.Errorf("%d chunks and %d ranges were requested, want 0 and 1", d.chunks, d.ranges)
	}
}

func TestPreloadRequestsScatteredBatches(t *testing.T) {
	n := withBacklog(t, 4)
	d := &cachedDisk{FS: n.fs, resident: map[string][]byte{}}
	r, g := n.segs.Reader(), n.ids()[0]
	r.fs = d
	state, err := r.State(g)
	disktest.Must(t, err)
	seg := &state.Segments[0]
	batches, err := r.Batches(g, seg)
	disktest.Must(t, err)
	half := make([]byte, seg.Bytes/2)
	for _, pos := range []int64{seg.Bytes / 2, 0} {
		Preload(batches, pos, int64(len(half)))
		_, err = batches.ReadAt(half, pos)
		disktest.Must(t, err)
	}
	disktest.Must(t, batches.Close())
	if d.misses > 0 || d.ranges < 4 || !bytes.HasPrefix(half, n.feeds[g].batches[0]) {
		t.Errorf("%d reads waited for the disk, and %d were requested ahead", d.misses, d.ranges)
	}
}
