//go:build e2e

package bench

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
)

const (
	storeLatency = 50 * time.Millisecond
	// storeWidth is the number of parallel requests with which the store alone is measured.
	storeWidth = 16
)

func ownFigure(turn, figure string) sampleKey { return sampleKey{turn, sideChronik, figure} }

func uploadRow() experiment {
	const partitions, segmentBytes = 4, 16 << 20
	turn := func(name string) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) {
			n := e2e.StartTiered(r.t, e2e.StartS3(r.t))
			r.use(n)
			r.warmUp()
			r.create("bench", partitions, e2e.TieredConfigs("segment.bytes", fmt.Sprint(segmentBytes),
				"remote.storage.enable", fmt.Sprint(name == "tiered")))
			r.record(figureP99, r.produce("bench", 50_000, 5, "--rate", "1000").P99)
			r.record("lag", float64(e2e.Metric(r.t, n, "chronik_tier_copy_lag_bytes"))/1e6)
			r.record("uploaded", float64(e2e.Metric(r.t, n, "chronik_tier_copy_bytes_total"))/1e6)
		}}
	}
	return experiment{name: "uploads", turns: []benchTurn{turn("tiered"), turn("local")},
		method: "50 MB/s in batches of 50 KB to 4 partitions with segments of 16 MiB, for 5.5 s.",
		lines: []benchLine{
			{what: "Uploaded beside 50 MB/s of produce, MB", ours: ownFigure("tiered", "uploaded")},
			{what: "Closed segments not yet uploaded at the end, MB",
				ours: ownFigure("tiered", "lag"), max: partitions*segmentBytes/1_000_000 + 1},
			{what: "Producers' p99, ms", ours: ownFigure("tiered", figureP99),
				baseline: ownFigure("local", figureP99), baselineName: "not tiered", max: 3},
		}}
}

// fillBucket returns a node with a topic "history" that is only in the bucket.
func fillBucket(r *turnRun, s3 *e2e.S3, partitions int32, mb int) *e2e.Node {
	n := e2e.StartTiered(r.t, s3, "remote.log.manager.task.interval.ms=500", noFetchCache)
	r.use(n)
	r.create("history", partitions, e2e.TieredConfigs("segment.bytes", fmt.Sprint(256<<20)))
	r.fill("history", 64<<10, int64(mb)*1e6)
	r.broker.admin(r.t, func(ctx context.Context, a *kadm.Client) (answers, error) {
		_, err := a.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "local.retention.ms", Value: new("1")}}, "history")
		return kadm.ListedOffsets{}, err
	})
	cl := e2e.Client(r.t, []string{n.Addr})
	defer cl.Close()
	e2e.Eventually(r.t, 5*time.Minute, "the upload", func() error {
		ends, err := kadm.NewClient(cl).ListEndOffsets(e2e.Within(r.t), "history")
		local, _ := kadm.NewClient(cl).ListOffsetsAfterMilli(e2e.Within(r.t), -4, "history")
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

// parallelRate calls transfer with 0 to count-1, from storeWidth goroutines that each have a buffer, and returns the
// MB/s of the sizes that it returned.
func parallelRate(t *testing.T, count, bufferSize int, transfer func(i int, buffer []byte) (int64, error)) float64 {
	var next, total atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for range storeWidth {
		all.Go(func() {
			buffer := make([]byte, bufferSize)
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				n, err := transfer(i, buffer)
				if objectstore.Retriable(err) { // as a node would
					t.Logf("repeating a transfer: %v", err)
					n, err = transfer(i, buffer)
				}
				if err != nil {
					t.Error(err)
					return
				}
				total.Add(n)
			}
		})
	}
	all.Wait()
	return float64(total.Load()) / 1e6 / time.Since(began).Seconds()
}

// downloadRate returns the MB/s at which a store's segments are downloaded without a broker.
func downloadRate(t *testing.T, store objectstore.Store) float64 {
	const size = 4 << 20
	type span struct {
		key   string
		at, n int64
	}
	var spans []span
	if err := objectstore.Walk(t.Context(), store, objectstore.SegmentsDir, func(o objectstore.Object) error {
		for at := int64(0); at < o.Size; at += size {
			spans = append(spans, span{o.Key, at, min(size, o.Size-at)})
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return parallelRate(t, len(spans), size, func(i int, buffer []byte) (int64, error) {
		return spans[i].n, store.ReadAt(t.Context(), spans[i].key, buffer[:spans[i].n], spans[i].at)
	})
}

// uploadRate returns the MB/s at which segments of a size are uploaded without a broker.
func uploadRate(t *testing.T, store objectstore.Store, total, size int64) float64 {
	data, job := make([]byte, size), objectstore.AsJob(t.Context())
	return parallelRate(t, int(total/size)+1, 0, func(i int, _ []byte) (int64, error) {
		return size, store.Put(job, path.Join(objectstore.SegmentsDir, fmt.Sprint(i)), size, bytes.NewReader(data))
	})
}

func slowStore(t *testing.T, s3 *e2e.S3) *e2e.S3 {
	proxy := s3.Proxy(t)
	proxy.Latency.Store(int64(storeLatency))
	return &proxy.S3
}

// againstStore returns the line of a rate that should come close to another figure of its turn.
func (turn benchTurn) againstStore(figure, store string) benchLine {
	return benchLine{what: figure + ", " + figureRate, ours: ownFigure(turn.name, figure),
		baseline: ownFigure(turn.name, store), baselineName: "the store alone", min: 0.8}
}

func oneReaderRow() experiment {
	var s3 *e2e.S3
	turn := benchTurn{"remote reader", sideChronik, func(r *turnRun) {
		n := r.nodes[0]
		n.Restart(r.t) // with an empty cache
		n.WaitLine(r.t, "object store available", time.Minute)
		r.use(n)
		r.record("store", downloadRate(r.t, s3.Open(r.t, s3.URL("tiered"))))
		r.profile("", 2, func() { r.record("One consumer", r.load("consume", "history", "--once").MBPerSec) })
	}}
	return experiment{name: "tiered-reader", turns: []benchTurn{turn},
		lines: []benchLine{turn.againstStore("One consumer", "store")},
		method: "50 ms are added to each request. 1 GB in one partition is fetched 1 MiB at a time with an empty cache; " +
			"the store alone is read in 16 parallel ranges of 4 MiB.",
		setup: func(r *turnRun) {
			direct := e2e.StartS3(r.t)
			n := fillBucket(r, direct, 1, r.run.mb)
			s3 = slowStore(r.t, direct)
			n.Env, n.Damaged = s3.Env(), true // verifying the directory is not what is measured
			n.Kill()
		}}
}

func backupRateRow() experiment {
	turn := benchTurn{"restore point", sideChronik, func(r *turnRun) {
		s3 := slowStore(r.t, e2e.StartS3(r.t))
		r.use(e2e.StartTiered(r.t, s3))
		r.create(benchTopic, 16, nil)
		size := r.fill(benchTopic, 64<<10, r.run.bytes(0.5)).TotalBytes
		r.nodes[0].WaitLine(r.t, "object store available", time.Minute)
		r.awaitIdle()
		measure := func(figure string, args ...string) {
			r.profile(figure, 2, func() {
				began := time.Now()
				if err := r.command(args...); err != nil {
					r.t.Fatal(err)
				}
				r.record(figure, float64(size)/1e6/time.Since(began).Seconds())
			})
		}
		measure("Backup", "backup", "create")
		settleDisk(r.t, r.run.dir)
		measure("Verify", "backup", "verify")
		measure("Restore", "backup", "restore-topic", benchTopic, "--as", "restored")
		settleDisk(r.t, r.run.dir)
		measure("Restore with --quick", "backup", "restore-topic", benchTopic, "--as", "quick", "--quick")
		store := s3.Open(r.t, s3.URL("alone"))
		r.record("upload", uploadRate(r.t, store, size, 8<<20))
		r.record("download", downloadRate(r.t, store))
		settleDisk(r.t, r.run.dir)
		r.record("multipart", uploadRate(r.t, s3.Open(r.t, s3.URL("multipart")), size, 64<<20))
	}}
	multipart := turn.againstStore("Backup", "multipart")
	multipart.baselineName = "multipart uploads alone"
	return experiment{name: "backup-rate", turns: []benchTurn{turn},
		method: "50 ms are added to each request. The whole of `backup create`, `verify` and `restore-topic` is timed, " +
			"for 0.5 GB in 16 partitions of an idle node. The store alone gets 16 parallel uploads of 8 MiB or reads of 4 MiB. " +
			"Its multipart uploads have 64 MiB, like the objects of a large backup.",
		lines: []benchLine{turn.againstStore("Backup", "upload"), multipart, turn.againstStore("Verify", "download"),
			turn.againstStore("Restore", "download"), turn.againstStore("Restore with --quick", "download")}}
}

func manyReadersRow() experiment {
	turn := func(name string) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) {
			n := r.nodes[0]
			duration := []string{"--warm-up", "4s", "--duration", fmt.Sprintf("%ds", r.seconds(4))}
			const downloaded = "chronik_remote_download_bytes_total"
			before, began := e2e.Metric(r.t, n, downloaded), time.Now()
			var readers sync.WaitGroup
			var read e2e.Figures
			var cache atomic.Int64
			if name != "alone" {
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
			r.record(figureP99, r.load("end-to-end", "tail", duration...).P99)
			readers.Wait()
			r.record("read", read.MBPerSec)
			r.record("downloaded", float64(e2e.Metric(r.t, n, downloaded)-before)/1e6/time.Since(began).Seconds())
			r.record("cache", float64(cache.Load())/(1<<20))
			r.record("memory", float64(read.PeakRSS)/(1<<20))
		}}
	}
	return experiment{name: "tiered-readers", turns: []benchTurn{turn("alone"), turn("readers")},
		setup: func(r *turnRun) {
			fillBucket(r, e2e.StartS3(r.t), 100, r.run.mb)
			r.create("tail", 4, nil)
		},
		method: "1 GB in 100 partitions, each read over and over by its own consumer, for 4 s after a warm-up of 4 s; " +
			"the tail is 1,000 records a second, from send to receipt.",
		lines: []benchLine{
			{what: "100 consumers together, MB/s", ours: ownFigure("readers", "read"), min: 250},
			{what: "Downloads for them, MB/s", ours: ownFigure("readers", "downloaded")},
			{what: "Largest size of the cache, MiB", ours: ownFigure("readers", "cache"), max: 256},
			{what: "Peak memory of the node, MiB", ours: ownFigure("readers", "memory")},
			{what: "Tail reader's p99, ms", ours: ownFigure("readers", figureP99),
				baseline: ownFigure("alone", figureP99), baselineName: "alone", max: 3},
		}}
}
