//go:build e2e

package actortest

import (
	"fmt"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/vfs"
)

// interleaved returns a single node with one setting, to whose partitions batches were written in turn. Its files and
// flushes are small, so that a few megabytes are stored as gigabytes would be.
func interleaved(t *testing.T, setting, value string, partitions, batches, size int) *rebuild {
	cryptotest.SetGlobalRandom(t, 1)
	c := NewCluster(1, 1)
	c.Brief, c.Net.MaxDelay = true, 300*time.Microsecond
	c.Knobs.WAL = wal.Options{FileSize: 2 << 20, FirstFile: 2 << 20, Files: 4, Crowd: 16}
	c.Knobs.FlushBytes, c.Knobs.SegmentMillis = int64(4*size), "3600000"
	c.Knobs.FetchCache = true
	n := c.Nodes[0]
	n.Settings.Kafka[config.FetchCacheBytes] = "0"
	n.Settings.Kafka[setting] = value
	n.rotten = true // skips the checks of power cuts, which read the whole disk
	n.Start()
	c.RunFor(time.Second)
	r := &rebuild{Cluster: c, t: t, target: n, client: c.NewClient("client"), partitions: partitions, size: size}
	created := false
	r.client.CreateTopicWith("t", int32(partitions), 1, map[string]string{"segment.bytes": "1073741824"}, func() { created = true })
	c.waitFor(t, "the topic", func() bool { return created })
	c.RunFor(3 * time.Second)
	for range batches {
		for range partitions {
			r.produce()
		}
		r.awaitAcks()
	}
	return r
}

// readCost reads every nth partition with an empty page cache, and returns the number of batches and their cost on gp3.
func (r *rebuild) readCost(nth int) (batches int64, cost vfs.VolumeUsage) {
	r.target.UseVolume(vfs.GP3)
	for p := 0; p < r.partitions; p += nth {
		batches += int64(len(r.client.ReadLog("t", int32(p)).Batches))
	}
	if r.Violation != nil || batches != int64(r.produced/nth) {
		r.t.Fatalf("read %d of %d batches: %v", batches, r.produced/nth, r.Violation)
	}
	cost = r.target.VolumeUsage()
	r.t.Logf("%d batches of %d bytes: %+v", batches, r.size, cost)
	return batches, cost
}

func TestRecentBatchesNeedNoDisk(t *testing.T) {
	suite.Require(t, suite.Integration)
	shareFromDisk := func(cacheBytes string) float64 {
		r := interleaved(t, config.FetchCacheBytes, cacheBytes, 8, 128, 16<<10)
		r.RunFor(5 * time.Second)
		_, cost := r.readCost(1)
		return float64(cost.ReadBytes) / float64(r.total())
	}
	// The indexes are still read.
	if on, off := shareFromDisk("-1"), shareFromDisk("0"); on > 0.01 || off < 0.9 {
		t.Errorf("%.3f of the bytes came from the disk, and %.3f without the cache; want at most 0.01 and at least 0.9", on, off)
	}
}

func TestReplayAfterIdleTime(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, c := range []struct {
		goal                           string
		nth, partitions, batches, size int
		met                            func(batches int64, cost vfs.VolumeUsage) bool
	}{
		{"0.8 of the bandwidth", 4, 20, 64, 16 << 10, func(batches int64, cost vfs.VolumeUsage) bool {
			return float64(batches*16<<10)/cost.Busy.Seconds() >= 0.8*float64(vfs.GP3.Bytes)
		}},
		{"one read for ten batches", 10, 50, 125, 2 << 10, func(batches int64, cost vfs.VolumeUsage) bool {
			return cost.Reads <= batches/10
		}},
	} {
		for _, delay := range []int{60_000, -1} {
			t.Run(fmt.Sprintf("%s, delay %d", c.goal, delay), func(t *testing.T) {
				r := interleaved(t, config.DefragmentDelay, fmt.Sprint(delay), c.partitions, c.batches, c.size)
				r.RunFor(4 * time.Minute)
				batches, cost := r.readCost(c.nth)
				if cost.ReadBytes < batches*int64(c.size)/10*9 {
					t.Fatal("the batches were still in memory")
				}
				if got, want := c.met(batches, cost), delay >= 0; got != want {
					t.Errorf("goal met: %v, want %v", got, want)
				}
			})
		}
	}
}
