package segment

import (
	"path"
	"slices"
	"testing"

	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// Each earlier state of a directory is overwritten with its last one.
func TestSecondCopyOverAnEarlierOne(t *testing.T) {
	t.Parallel()
	removed := map[string]bool{}
	for seed := range uint64(2) {
		disk := memfs.NewMem()
		n, err := startNode(disk, newPromises(), seed)
		disktest.Must(t, err)
		var earlier []*memfs.Mem
		for i := range 300 {
			disktest.Must(t, n.step())
			if i == 100 {
				n.segs.journal.Sharing().Purge() // so that its files are removed, not recycled
			}
			if i%30 == 0 {
				earlier = append(earlier, disk.Kill())
			}
		}
		n.leftovers = true
		for i, target := range earlier {
			disktest.CopyOver(t, disk, target)
			moved, err := startNode(target, n.promises, seed)
			if err != nil {
				t.Fatalf("seed %d, copy %d: %v", seed, i, err)
			}
			disktest.Must(t, moved.check())
			for _, name := range slices.Concat(moved.log.Sharing().Outdated, moved.segs.journal.Sharing().Outdated) {
				removed[path.Dir(name)] = true
				if slices.Contains(target.Names(), name) {
					t.Errorf("seed %d, copy %d: %s stays", seed, i, name)
				}
			}
			moved.wait(t, 10)
			disktest.Must(t, moved.restarted(t).check())
			VerifyDir(t, target)
		}
	}
	if len(removed) != 2 {
		t.Errorf("only %v had outdated files", removed)
	}
}

func TestSecondCopyKeepsOutdatedFilesWhileBatchesAreMissing(t *testing.T) {
	t.Parallel()
	n, disk := mustStart(t, 1)
	n.fill(t, 4)
	target, head := disk.Kill(), n.log.Newest()
	n.fill(t, 8)
	disktest.CopyOver(t, disk, target)
	disktest.Must(t, target.Remove(path.Join("data", keptPath(head))))
	log, found, err := wal.Open(target, "data/wal", n.log.Sharing().Options)
	disktest.Must(t, err)
	segs, err := OpenSegments(target, "data/segments", log.Sharing())
	disktest.Must(t, err)
	disktest.Must(t, segs.Settle(found.Groups))
	if name := log.Sharing().Outdated[0]; len(segs.Damaged) == 0 || !slices.Contains(target.Names(), name) {
		t.Errorf("%s is gone, or the loss is not reported: %v", name, segs.Damaged)
	}
}
