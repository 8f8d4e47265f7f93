package bench

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
	"chronik/cmd/e2e"
	"chronik/wal/remote"
)

// tieredMB is how much the readers find in the bucket with the full method.
const tieredMB = 1000

// TestBenchObjectStore measures uploads and reads with a local S3 server. With the full method, each row replaces its
// lines in performance.md.
func TestBenchObjectStore(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	mb, tool := benchNumber(t, "CHRONIK_BENCH_MB", tieredMB), e2e.BenchBinary(t)
	e2e.Binary(t)
	for i, row := range []func(*benchRun, int) experiment{uploadRow, oneReaderRow, manyReadersRow} {
		t.Run(fmt.Sprint(i+1), func(t *testing.T) {
			b := &benchRun{benchOptions: readBenchOptions(t), t: t, tool: tool, dir: t.TempDir()}
			e := row(b, mb)
			e.report(t, b.measure(e), b.fullMethod(e) && mb == tieredMB)
		})
	}
}

func ownFigure(turn, figure string) sampleKey { return sampleKey{turn, sideChronik, figure} }

func uploadRow(*benchRun, int) experiment {
	const partitions, segmentBytes = 4, 16 << 20
	turn := func(name string) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) {
			n := e2e.StartTiered(r.t, e2e.StartS3(r.t))
			r.nodes, r.broker = []*e2e.Node{n}, ourSide(n)
			r.create("warm-up", 16, nil)
			r.fill("warm-up", 64<<10, 300e6)
			r.awaitIdle()
			r.create("bench", partitions, e2e.TieredConfigs("segment.bytes", fmt.Sprint(segmentBytes),
				"remote.storage.enable", fmt.Sprint(name == "tiered")))
			r.record("p99", r.produce("bench", 50_000, 7, "--rate", "1000").P99)
			r.record("lag", float64(e2e.Metric(r.t, n, "chronik_tier_copy_lag_bytes"))/1e6)
			r.record("uploaded", float64(e2e.Metric(r.t, n, "chronik_tier_copy_bytes_total"))/1e6)
		}}
	}
	return experiment{name: "uploads", turns: []benchTurn{turn("tiered"), turn("local")},
		method: "50 MB/s in batches of 50 KB to 4 partitions with segments of 16 MiB, for 8 s.",
		lines: []benchLine{
			{what: "Uploaded beside 50 MB/s of produce, MB", ours: ownFigure("tiered", "uploaded")},
			{what: "Closed segments not yet uploaded at the end, MB",
				ours: ownFigure("tiered", "lag"), max: partitions*segmentBytes/1_000_000 + 1},
			{what: "Producers' p99, ms", ours: ownFigure("tiered", "p99"),
				baseline: ownFigure("local", "p99"), baselineName: "not tiered", max: 1.25},
		}}
}

// fillBucket returns a node with a topic "history" that is only in the bucket.
func fillBucket(b *benchRun, s3 *e2e.S3, partitions int32, mb int) *e2e.Node {
	n := e2e.StartTiered(b.t, s3, "remote.log.manager.task.interval.ms=500", "remote.log.manager.fetch.quota.window.num=2")
	r := &turnRun{run: b, t: b.t, broker: ourSide(n)}
	r.create("history", partitions, e2e.TieredConfigs("segment.bytes", fmt.Sprint(256<<20)))
	r.fill("history", 64<<10, int64(mb)*1e6)
	r.broker.admin(b.t, func(ctx context.Context, a *kadm.Client) (answers, error) {
		_, err := a.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "local.retention.ms", Value: new("1")}}, "history")
		return kadm.ListedOffsets{}, err
	})
	cl := e2e.Client(b.t, []string{n.Addr})
	defer cl.Close()
	e2e.Eventually(b.t, 5*time.Minute, "the upload", func() error {
		ends, err := kadm.NewClient(cl).ListEndOffsets(e2e.Within(b.t), "history")
		local, _ := kadm.NewClient(cl).ListOffsetsAfterMilli(e2e.Within(b.t), -4, "history")
		ends.Each(func(o kadm.ListedOffset) {
			if start := local["history"][o.Partition].Offset; start != o.Offset {
				err = fmt.Errorf("partition %d has offsets %d to %d on its disk", o.Partition, start, o.Offset)
			}
		})
		return err
	})
	r.awaitIdle()
	return n
}

// storeRate returns the MB/s at which the objects are downloaded without a broker, in as many parallel ranges as a
// whole node uses.
func storeRate(t *testing.T, s3 *e2e.S3) float64 {
	type span struct {
		key   string
		at, n int64
	}
	var spans []span
	store := s3.Open(t, s3.URL("tiered"))
	if err := objectstore.Walk(t.Context(), store, objectstore.SegmentsDir, func(o objectstore.Object) error {
		for at := int64(0); at < o.Size; at += remote.ChunkSize {
			spans = append(spans, span{o.Key, at, min(remote.ChunkSize, o.Size-at)})
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	var next, bytes atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for range objectstore.Download.Width() {
		all.Go(func() {
			buffer := make([]byte, remote.ChunkSize)
			for i := next.Add(1) - 1; i < int64(len(spans)); i = next.Add(1) - 1 {
				if err := store.ReadAt(t.Context(), spans[i].key, buffer[:spans[i].n], spans[i].at); err != nil {
					t.Error(err)
				}
				bytes.Add(spans[i].n)
			}
		})
	}
	all.Wait()
	return float64(bytes.Load()) / 1e6 / time.Since(began).Seconds()
}

func oneReaderRow(b *benchRun, mb int) experiment {
	direct := e2e.StartS3(b.t)
	n, slow := fillBucket(b, direct, 1, mb), direct.Proxy(b.t)
	slow.Latency.Store(int64(50 * time.Millisecond))
	e := experiment{name: "tiered-reader", method: fmt.Sprintf("%d MB in one partition, fetched 1 MiB at a time with an "+
		"empty cache; the store alone is read in 16 parallel ranges of 4 MiB.", mb)}
	for i, s3 := range []*e2e.S3{direct, &slow.S3} {
		name := []string{"One consumer", "One consumer, 50 ms added to each request"}[i]
		e.turns = append(e.turns, benchTurn{name, sideChronik, func(r *turnRun) {
			n.Kill()
			n.Env, n.Damaged = s3.Env(), true // verifying the directory is not what is measured
			n.Restart(b.t)
			n.WaitLine(r.t, "object store available", time.Minute)
			r.nodes, r.broker = []*e2e.Node{n}, ourSide(n)
			r.record("store", storeRate(r.t, s3))
			r.profile("", 2, func() { r.record("consumer", r.load("consume", "history", "--once").MBPerSec) })
		}})
		e.lines = append(e.lines, benchLine{what: name + ", MB/s", ours: ownFigure(name, "consumer"),
			baseline: ownFigure(name, "store"), baselineName: "the store alone", min: 0.8})
	}
	return e
}

func manyReadersRow(b *benchRun, mb int) experiment {
	n := fillBucket(b, e2e.StartS3(b.t), 100, mb)
	ourSide(n).create(b.t, "tail", 4, nil)
	turn := func(name string, rate int64) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) {
			r.broker = ourSide(n)
			duration := []string{"--duration", fmt.Sprintf("%ds", r.seconds(4))}
			var readers sync.WaitGroup
			var read e2e.Figures
			var cache atomic.Int64
			if rate > 0 {
				r.broker.admin(r.t, func(ctx context.Context, a *kadm.Client) (answers, error) {
					_, err := a.AlterBrokerConfigs(ctx, []kadm.AlterConfig{
						{Name: "remote.log.manager.fetch.max.bytes.per.second", Value: new(fmt.Sprint(rate))}})
					return kadm.ListedOffsets{}, err
				})
				ctx, stop := context.WithCancel(r.t.Context())
				readers.Go(func() {
					defer stop()
					var err error
					if read, err = r.tryLoad("consume", "history",
						slices.Concat(duration, []string{"--connections", "100"})...); err != nil {
						r.t.Error(err)
					}
				})
				readers.Go(func() {
					for ; ctx.Err() == nil; (objectstore.Goroutines{}).Sleep(ctx, time.Second) {
						cache.Store(max(cache.Load(), e2e.Metric(r.t, n, "chronik_remote_cache_bytes")))
					}
				})
			}
			r.record("p99", r.load("end-to-end", "tail", duration...).P99)
			readers.Wait()
			r.record("read", read.MBPerSec)
			r.record("cache", float64(cache.Load())/(1<<20))
			r.record("memory", float64(read.PeakRSS)/(1<<20))
		}}
	}
	tail := func(what, turn string) benchLine {
		return benchLine{what: what, ours: ownFigure(turn, "p99"), baseline: ownFigure("alone", "p99"),
			baselineName: "alone", max: 1.5}
	}
	return experiment{name: "tiered-readers",
		turns: []benchTurn{turn("alone", 0), turn("unlimited", 1<<50), turn("limited", 50e6)},
		method: fmt.Sprintf("%d MB in 100 partitions, each read over and over by its own consumer for 5 s; "+
			"the tail is 1,000 records a second, from send to receipt.", mb),
		lines: []benchLine{
			{what: "100 consumers together, MB/s", ours: ownFigure("unlimited", "read")},
			{what: "Largest size of the cache, MiB", ours: ownFigure("unlimited", "cache"), max: 256},
			{what: "Peak memory of the node, MiB", ours: ownFigure("unlimited", "memory")},
			tail("Tail reader's p99, ms", "unlimited"),
			tail("Tail reader's p99 with the consumers limited to 50 MB/s, ms", "limited"),
		}}
}
