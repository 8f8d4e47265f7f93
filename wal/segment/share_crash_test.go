package segment

import (
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/wal/internal/disktest"
	"chronik/wal/vfs/memfs"
)

// live runs a node for some steps, or until the power fails.
func live(disk *memfs.Mem, p *promises, seed uint64, steps int) (*node, error) {
	n, err := startNode(disk, p, seed)
	for i := 0; err == nil && i < steps; i++ {
		err = n.step()
	}
	if err != nil && strings.Contains(err.Error(), disktest.ErrCrash.Error()) {
		err = nil
	}
	return n, err
}

// TestSharingSurvivesCrashes cuts the power at operations all over a life that shares, folds, drains and purges.
func TestSharingSurvivesCrashes(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const steps = 400
	disk := memfs.NewMem()
	total := disktest.CrashAt(disk, math.MaxInt)
	n, err := live(disk, newPromises(), 1, steps)
	disktest.Must(t, errors.Join(err, n.check()))
	if n.segs.Usage().Drained == 0 || len(filesEnding(disk, ".ref")) == 0 {
		t.Fatalf("the life has no drain or no fold: %+v", n.segs.Usage())
	}
	for k := 0; k < *total; k += suite.Size(t, 23, 1) {
		disk, p := memfs.NewMem(), newPromises()
		disktest.CrashAt(disk, k)
		_, err := live(disk, p, 1, steps)
		disktest.Must(t, err)
		disk = disk.Crash(rand.New(rand.NewPCG(uint64(k), 0)), []float64{0, 0.5, 0.5, 1}[k%4])
		if _, err := disk.Stat("data/format.json"); err == nil {
			VerifyDir(t, disk)
		}
		n, err = startNode(disk, p, 2)
		if err == nil {
			err = n.check()
		}
		if err != nil {
			t.Fatalf("power failure at operation %d: %v", k, err)
		}
	}
}

// TestSharingSurvivesRestarts has many short lives on one disk. Each is killed or loses power, so that a life also
// builds on what the one before left in the page cache.
func TestSharingSurvivesRestarts(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for seed := range uint64(suite.Size(t, 12, 400)) {
		disk := memfs.NewMem()
		p := newPromises()
		rng := rand.New(rand.NewPCG(seed, 1))
		for life := range uint64(40) {
			disktest.CrashAt(disk, rng.IntN([]int{40, 600}[rng.IntN(2)]))
			if _, err := live(disk, p, seed<<8+life, 1000); err != nil {
				t.Fatalf("seed %d, life %d: %v", seed, life, err)
			}
			if rng.IntN(2) == 0 {
				disk = disk.Kill()
			} else {
				disk = disk.Crash(rng, 0.5)
			}
		}
		VerifyDir(t, disk)
		n, err := startNode(disk, p, 0)
		if err == nil {
			err = n.check()
		}
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
