//go:build e2e

package bench

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/cmd/internal/e2e"
	"chronik/wal/vfs"
)

const (
	figureRequests = "device reads"
	figureDeviceMB = "MB from the device"
	figureGP3      = "MB/s computed for gp3"
	figureIdle     = "idle seconds needed"
	figureSearch   = "ms"
)

// Settings for measurements that a cache or a second write would falsify. Earlier releases ignore them.
const (
	noFetchCache      = "fetch.cache.max.bytes=0"
	noDefragmentation = "log.defragment.delay.ms=-1"
)

// replayDelay is the log.defragment.delay.ms of replays. The default would only add waiting.
const replayDelay = 5 * time.Second

// deviceUsage is the kernel's count for a block device, of all processes.
type deviceUsage struct {
	reads, readBytes int64
	busy             time.Duration // with requests in flight
}

// onGP3 returns the seconds for which the reads would occupy a gp3 volume. That splits requests at 256 KiB. Their sizes
// are unknown, so the worst case is assumed.
func (u deviceUsage) onGP3() float64 {
	requests := u.reads + u.readBytes/(256<<10)
	return max(float64(requests)/float64(vfs.GP3.Requests), float64(u.readBytes)/float64(vfs.GP3.Bytes))
}

// recordReads records and returns what the device reads during some work.
func (r *turnRun) recordReads(work func()) deviceUsage {
	before, knownBefore := diskUsage(r.run.dir)
	work()
	after, known := diskUsage(r.run.dir)
	if !knownBefore || !known {
		r.t.Fatalf("%s has no device counters; set TMPDIR to a disk", r.run.dir)
	}
	u := deviceUsage{reads: after.reads - before.reads, readBytes: after.readBytes - before.readBytes}
	r.record(figureRequests, float64(u.reads))
	r.record(figureDeviceMB, float64(u.readBytes)/1e6)
	return u
}

// recordPass reads partitions once, and returns the bytes received and their cost.
func (r *turnRun) recordPass(flags ...string) (bytes int64, u deviceUsage) {
	var f e2e.Figures
	r.profile("", 2, func() {
		u = r.recordReads(func() { f = r.load("consume", benchTopic, append(flags, "--once")...) })
	})
	r.record(figureRate, f.MBPerSec)
	return f.TotalBytes, u
}

// emptyCaches drops the page cache, after a restart has emptied the node's own memory.
func (r *turnRun) emptyCaches(partitions int) {
	for _, n := range r.nodes {
		n.Damaged = true // verifying the directory would take longer than the turn
		stopAndCountWrites(r.t, n, r.broker.pids[0])
		n.Restart(r.t)
		r.use(n)
		e2e.Led(r.t, []string{n.Addr}, benchTopic, partitions)
		r.awaitIdle()
	}
	dropCaches(r.t, r.broker.dirs)
}

func recentReadRow() experiment {
	turn := benchTurn{"recent batches", sideChronik, func(r *turnRun) {
		r.startWarm()
		r.create(benchTopic, 16, nil)
		r.fill(benchTopic, 16<<10, r.run.bytes(0.6))
		r.awaitIdle()
		r.recordPass()
	}}
	return experiment{name: "recent-read", turns: []benchTurn{turn, turn.on(sideKafka)},
		method: "600 MB in 16 KB batches are read once, a second after the broker's last write.",
		lines: []benchLine{turn.line(figureRate).againstKafka().atLeast(1), turn.line(figureRequests).againstKafka(),
			turn.line(figureDeviceMB).besideKafka().atMost(6)}}
}

// replay describes uncached reads of some of a topic's partitions.
type replay struct {
	read, partitions, batch int
	gb                      float64
	minGP3, maxRequests     float64 // goals
}

func replayRow() experiment {
	p := replay{read: 25, partitions: 100, batch: 16 << 10, gb: 1.4, minGP3: 100}
	return p.row("replay", "25 of 100 partitions", "1.4 GB in 16 KB batches")
}

func sparseReplayRow() experiment {
	p := replay{read: 10, partitions: 2000, batch: 2 << 10, gb: 0.525, maxRequests: 125}
	e := p.row("sparse-replay", "10 of 2,000 partitions", "125 batches of 2 KB per partition")
	e.unpublished = true
	return e
}

func (p replay) row(name, title, data string) experiment {
	turn := benchTurn{title, sideChronik, p.measure}
	return experiment{name: name, once: true, turns: []benchTurn{turn, turn.on(sideKafka)},
		method: fmt.Sprintf("%s, produced once over 20 connections. The node idles until its writes end, with "+
			"`log.defragment.delay.ms=%d`. Each round then reads other partitions, uncached.", data, replayDelay.Milliseconds()),
		lines: []benchLine{
			turn.line(figureRate).againstKafka(), turn.line(figureRequests).besideKafka().atMost(p.maxRequests),
			turn.line(figureDeviceMB).againstKafka(), turn.line(figureGP3).besideKafka().atLeast(p.minGP3),
			turn.line(figureIdle), turn.line(figureWritten)}}
}

func (p replay) measure(r *turnRun) {
	r.startWith(noFetchCache, fmt.Sprint("log.defragment.delay.ms=", replayDelay.Milliseconds()))
	r.create(benchTopic, int32(p.partitions), nil)
	r.awaitIdle()
	before := bytesWritten(r.t, r.broker.pids[0])
	size := max(r.run.bytes(p.gb), 525e6) // with less, the records of small partitions stay in the node's memory
	// 20 connections divide the partitions evenly.
	f := r.load("produce", benchTopic, "--connections", "20", "--batch", fmt.Sprint(p.batch), "--bytes", fmt.Sprint(size))
	if r.side == sideChronik {
		r.record(figureIdle, r.awaitDefragmentation().Seconds())
		r.record(figureWritten, float64(bytesWritten(r.t, r.broker.pids[0])-before)/float64(f.TotalBytes))
	}
	for round := range r.run.rounds {
		var flags []string
		for i := range p.read {
			flags = append(flags, "--only-partition", fmt.Sprint((i*p.partitions/p.read+round)%p.partitions))
		}
		r.emptyCaches(p.partitions)
		bytes, u := r.recordPass(flags...)
		if u.readBytes < bytes/4*3 {
			r.t.Fatalf("only %d of %d bytes came from the disk; the data was still cached", u.readBytes, bytes)
		}
		r.record(figureGP3, float64(bytes)/1e6/u.onGP3())
	}
}

// awaitDefragmentation returns for how long an idle node went on writing. A pause proves nothing while the node has kept
// files, since it may be waiting for the disk to calm down. Earlier releases never drain them.
func (r *turnRun) awaitDefragmentation() time.Duration {
	const quiet = 2 * replayDelay
	n, began := r.nodes[0], time.Now()
	metrics, err := n.Get("/metrics")
	if err != nil {
		r.t.Fatal(err)
	}
	defragments := strings.Contains(metrics, "chronik_fetch_cache_bytes") // both came in one release
	e2e.Eventually(r.t, 3*time.Minute, "the end of defragmentation", func() error {
		awaitNoWrites(r.t, r.broker.pids[0], quiet)
		kept, drained := e2e.Metric(r.t, n, "chronik_kept_bytes"), e2e.Metric(r.t, n, "chronik_drained_bytes_total")
		if defragments && kept > drained/4 {
			return fmt.Errorf("%d bytes are drained, and %d still kept", drained, kept)
		}
		return nil
	})
	return time.Since(began) - quiet
}

func findTimeRow() experiment {
	turn := benchTurn{"offset for a time", sideChronik, measureFindTime}
	return experiment{name: "find-time", unpublished: true, once: true, turns: []benchTurn{turn, turn.on(sideKafka)},
		method: "One segment has a million batches of 100 bytes, with `LogAppendTime`. Each round asks, uncached, " +
			"for the time at which seven tenths of them had been produced.",
		lines: []benchLine{turn.line(figureSearch).againstKafka(), turn.line(figureRequests).againstKafka(),
			turn.line(figureDeviceMB).besideKafka().atMost(1)}}
}

func measureFindTime(r *turnRun) {
	const batch, batchFlag = 100, "124" // the tool sets 24 bytes too many aside for the headers
	r.startWith(noFetchCache)
	r.create(benchTopic, 1, map[string]*string{"message.timestamp.type": new("LogAppendTime")})
	produce := func(gb float64) (batches int64) {
		f := r.load("produce", benchTopic, "--batch", batchFlag, "--in-flight", "32", "--bytes", fmt.Sprint(r.run.bytes(gb)))
		return f.TotalBytes / batch
	}
	want := 1 + produce(0.07) // create has written a record
	at := time.Now().UnixMilli() + 1
	r.awaitIdle()
	produce(0.03) // more than a partition keeps in memory
	for range r.run.rounds {
		r.emptyCaches(1)
		r.broker.admin(r.t, func(ctx context.Context, a *kadm.Client) (answers, error) {
			found, err := a.ListEndOffsets(ctx, benchTopic) // connects
			if err != nil {
				return nil, err
			}
			u := r.recordReads(func() {
				began := time.Now()
				found, err = a.ListOffsetsAfterMilli(ctx, at, benchTopic)
				r.record(figureSearch, time.Since(began).Seconds()*1000)
			})
			if got := found[benchTopic][0].Offset; got != want || u.reads == 0 {
				r.t.Errorf("found offset %d with %d reads; want %d, from the disk", got, u.reads, want)
			}
			return found, err
		})
	}
}
