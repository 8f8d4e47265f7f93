package segment

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

func defragmentAfter(age time.Duration) DefragmentPolicy {
	return DefragmentPolicy{Window: 3 * testFileSize, Step: 2000, Idle: true,
		MinAge: func(wal.GroupID) (time.Duration, bool) { return age, true }}
}

// interleaved returns a node whose groups have written batches of some records in turn, to seven files and a half.
func interleaved(t *testing.T, groups, records int) (*node, *memfs.Mem) {
	t.Helper()
	n, disk := mustStart(t, groups)
	for n.log.Bytes < testFileSize*15/2 {
		for _, id := range n.ids() {
			f := n.feeds[id] // with smaller rounds, the collector would drain the files for their padding
			disktest.Must(t, n.write(id, f.batch(records), f.batch(records), f.batch(records), f.batch(records)))
		}
		if len(n.tail[2]) == 8 {
			disktest.Must(t, n.flush(n.ids()...))
		}
	}
	disktest.Must(t, n.flush(n.ids()...))
	return n, disk
}

// defragment lets some seconds pass, with all background work.
func (n *node) defragment(seconds int, policy DefragmentPolicy) error {
	for range seconds {
		err := n.collect()
		for left := int64(1); left > 0 && err == nil; {
			left, err = n.segs.Defragment(n.now, policy)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func TestWhatIsDefragmented(t *testing.T) {
	t.Parallel()
	shortLived, busy := defragmentAfter(0), defragmentAfter(0)
	shortLived.MinAge = func(wal.GroupID) (time.Duration, bool) { return 0, false }
	busy.Idle, busy.Window = false, 20*testFileSize
	for _, c := range []struct {
		name            string
		groups, records int
		policy          DefragmentPolicy
		want            bool
	}{
		{"interleaved", 3, 12, defragmentAfter(5 * time.Second), true},
		{"young", 3, 12, defragmentAfter(time.Minute), false},
		{"short-lived", 3, 12, shortLived, false},
		{"window not full", 3, 12, busy, false},
		{"one partition", 1, 12, defragmentAfter(0), false},
		{"large batches", 3, 40, defragmentAfter(0), false},
		{"few batches in each partition", 20, 12, defragmentAfter(0), false},
	} {
		n, disk := interleaved(t, c.groups, c.records)
		before := len(filesEnding(disk, ".data"))
		disktest.Must(t, errors.Join(n.defragment(20, c.policy), n.check()))
		after := len(filesEnding(disk, ".data"))
		if drained := n.segs.Usage().Drained > 0; before < 4 || drained != c.want || (drained && after > 1) {
			t.Errorf("%s: drained: %v; %d of %d kept files remain", c.name, drained, after, before)
		}
		VerifyDir(t, disk)
	}
}

func TestWindowSkipsFilesThatWereDrained(t *testing.T) {
	t.Parallel()
	n, _ := interleaved(t, 3, 12)
	n.wait(t, 1)
	n.segs.beginDefragmentation(n.segs.keptFiles()[1:4])
	policy := defragmentAfter(0)
	policy.Window = 20 * testFileSize
	disktest.Must(t, errors.Join(n.defragment(20, policy), n.check()))
	var stored int64
	for _, id := range n.ids() {
		stored += bytesOf(n.segs.Result(id).Segments)
	}
	if drained := n.segs.Usage().Drained; drained > stored || drained < stored-testFileSize/4 { // a little stays in the ring
		t.Errorf("drained %d bytes of %d", drained, stored)
	}
}

// A drain that awaited each read would be bound by the volume's latency, far below its limits.
func TestDrainOverlapsItsReads(t *testing.T) {
	t.Parallel()
	for _, optional := range []bool{false, true} {
		n, mem := interleaved(t, 3, 12)
		disk := vfs.NewFaults(mem.Crash(rand.New(rand.NewPCG(0, 0)), 0))
		n, err := startNode(disk, n.promises, 2)
		disktest.Must(t, err)
		n.wait(t, 1)
		n.segs.beginDefragmentation(n.segs.keptFiles())
		d := n.segs.defragmenter.drain
		d.optional, d.step = optional, math.MaxInt32
		var waits time.Duration
		device := vfs.NewDevice(vfs.Volume{Latency: 1}, func(step vfs.Step) { waits += step(waits) })
		disk.UseDevice(device)
		disktest.Must(t, n.segs.drainStep(d))
		if reads := device.Usage().Reads; int64(waits) >= reads {
			t.Errorf("optional: %v: waited %d times for %d reads", optional, waits, reads)
		}
	}
}

func TestDefragmentationSurvivesCrashes(t *testing.T) {
	t.Parallel()
	n, disk := interleaved(t, 3, 12)
	total := disktest.CrashAt(disk, math.MaxInt)
	disktest.Must(t, n.defragment(5, defragmentAfter(0)))
	for k := 0; k <= *total; k += suite.Size(t, 13, 1) {
		n, disk := interleaved(t, 3, 12)
		disktest.CrashAt(disk, k)
		_ = n.defragment(5, defragmentAfter(0)) // it ends with the power
		disk = disk.Crash(rand.New(rand.NewPCG(uint64(k), 0)), 0.5)
		n, err := startNode(disk, n.promises, 2)
		if err == nil {
			err = errors.Join(n.check(), n.defragment(10, defragmentAfter(0)), n.check())
		}
		if err != nil {
			t.Fatalf("power failure at operation %d: %v", k, err)
		}
	}
}

// A step may be followed by anything: appends, retention, deletions, and the collector's work on the same files.
func TestDefragmentationBesideOtherWork(t *testing.T) {
	t.Parallel()
	for seed := range uint64(suite.Size(t, 8, 400)) {
		n, disk := interleaved(t, 4, 12)
		n.rng = rand.New(rand.NewPCG(seed, 0))
		n.segs.Recycle(seed%3 > 0)
		disktest.Must(t, n.collect())
		for range 400 {
			disktest.Must(t, n.step())
			if n.rng.Uint64N(1+seed%8) == 0 {
				_, err := n.segs.Defragment(n.now, defragmentAfter(0))
				disktest.Must(t, err)
			}
		}
		if err := n.check(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		VerifyDir(t, disk)
	}
}

func TestDefragmentationKeepsAFileWithACorruptBatch(t *testing.T) {
	t.Parallel()
	n, disk := interleaved(t, 3, 12)
	name, content := filesEnding(disk, ".data")[0], make([]byte, testFileSize)
	f, err := disk.Open(name)
	disktest.Must(t, err)
	_, _ = f.ReadAt(content, 0) // the file is shorter
	disk.Flip(name, int64(bytes.Index(content, n.feeds[2].batches[0])+100), 1)
	var damage *DrainError
	if err := n.defragment(20, defragmentAfter(0)); !errors.As(err, &damage) || damage.Group != 2 {
		t.Fatalf("got %v, want the damage of group 2", err)
	}
	disktest.Must(t, n.defragment(20, defragmentAfter(0)))
	if kept := filesEnding(disk, ".data"); !slices.Contains(kept, name) || len(kept) > 3 {
		t.Errorf("kept %v, want only the window of %s", kept, name)
	}
}

func TestDefragmentationKeepsTheFilesOfAnUnknownGroup(t *testing.T) {
	t.Parallel()
	n, disk := interleaved(t, 4, 12)
	delete(n.segs.groups, 2) // as after a start with a corrupt manifest
	n.segs.unknown[2] = true
	n.segs.collector.holders = holders{n.segs.unknown, n.log.Newest(), map[uint64][]wal.GroupID{}}
	before := len(filesEnding(disk, ".data"))
	disktest.Must(t, n.defragment(20, defragmentAfter(0)))
	if after := len(filesEnding(disk, ".data")); after < before {
		t.Errorf("%d of %d files remain", after, before)
	}
}

func TestStartSamplesDrainedFiles(t *testing.T) {
	t.Parallel()
	search := lostSearch{drained: map[uint64]bool{}, sampleBelow: 99_900}
	for gen := range uint64(100_000) {
		if !search.skips(gen, sharedFiles{{Gen: 5000}}) {
			search.drained[gen] = true
		}
	}
	if len(search.drained) > 1000 || !search.drained[99_901] || !search.drained[5001] {
		t.Errorf("checked %d files, want at most 1,000, with the recent ones and the neighbours", len(search.drained))
	}
}
