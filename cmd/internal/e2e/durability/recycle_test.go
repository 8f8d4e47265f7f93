//go:build e2e

package durability

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/wal"
)

// newlyRecycled returns how many kept files have become log files since an earlier call. It marks kept files by a
// permission bit, which survives their renaming; a new file may get a deleted one's inode number.
func newlyRecycled(dir string) (files int) {
	const mark = 0o100
	eachFile(filepath.Join(dir, "wal"), func(name string, info fs.FileInfo) {
		kept, marked := wal.IsKept(name), info.Mode()&mark != 0
		if kept != marked && os.Chmod(name, info.Mode()^mark) == nil && marked {
			files++
		}
	})
	return files
}

// TestRecyclingAcrossPowerCuts cuts the power of nodes just after one of them has recycled a drained file. CHRONIK_COUNT is
// the number of cycles (1 or 3). It needs the machine alone, since defragmentation waits for a disk with time to spare.
func TestRecyclingAcrossPowerCuts(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	if runtime.GOOS != "linux" {
		t.Skip("only Linux recycles files")
	}
	const partitions = 6
	rng := rand.New(rand.NewPCG(suite.Seed(t), 4))
	cycles := suite.Count(t, 1, 3)
	size := 3<<30 + int64(cycles)<<29 // defragmentation stops when less than 2 GiB are free
	c, disks := clusterOnDisks(t, size, "--config", e2e.ConfigFile(t, "node.memory.bytes=134217728", "log.defragment.delay.ms=200"))
	e2e.CreateTopic(t, c.Addrs(), "cuts", partitions, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "cuts", 1, 400, kgo.ProducerBatchCompression(kgo.NoCompression()))
	load.RecordBytes.Store(12 << 10)
	for i := range cycles {
		victims := rng.Perm(3)[:3-i%3]
		dir := c.Nodes[victims[0]].Dir
		newlyRecycled(dir) // those of earlier cycles do not count
		e2e.Eventually(t, 2*time.Minute, "a recycled file", func() error {
			if newlyRecycled(dir) == 0 {
				return fmt.Errorf("%s has none", dir)
			}
			return nil
		})
		load.AwaitMore(t, 1+rng.Int64N(1<<rng.IntN(12)), time.Minute) // it may be half filled, free, or in use
		cutPower(t, c, disks, victims)
		load.AwaitMore(t, 1, time.Minute)
		for _, v := range victims {
			c.Nodes[v].WaitLine(t, e2e.ReadyLine, 30*time.Second)
		}
	}
	load.Verify(t)
	c.AwaitInSync(t, "cuts")
	c.StopAll(t)
	for p := range partitions {
		c.SameOnDisk(t, fmt.Sprintf("cuts-%d", p))
	}
}
