//go:build e2e

package bench

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/internal/e2e"
)

// The figures that turns record.
const (
	figureRate    = "MB/s"
	figureCPU     = "CPU-s/GB"
	figureCPUEach = "CPU-µs each"
	figureJIT     = "% of a core in JIT compilers"
	figureP50     = "p50 ms"
	figureP99     = "p99 ms"
	figureMemory  = "MB peak RSS"
	figureWritten = "bytes written per byte"
	figureRead    = "bytes read from disk per byte"
	figureStart   = "s"
)

// benchTopic is the topic that a turn measures.
const benchTopic = "bench"

// benchRows returns the experiments of `task bench`, in the order in which they run.
func benchRows() []experiment {
	return []experiment{
		smallBatchRows(), clientsRow(), syncProducerRow(), openLoopRow(), consumeRow(), oldReadRow(), // these share a warm Kafka
		recentReadRow(), replayRow(), findTimeRow(), sparseReplayRow(), // and so do these
		neighboursRow(), replicaMoveRow(), uploadRow(), manyReadersRow(), oneReaderRow(), backupRateRow(),
		tablesRow(), cloudRow(), rebuildRow(), singleActorsRow(), writeAmplificationRow(), diskThroughputRow(), manyPartitionsRow(),
		restProxyRow(), startUpRow(), clusterRow(), clusterLatencyRow(), replicatedClientsRow(), keyedRateRow(),
		zonesRow(), slowPartitionsRow(), failoverRow(), clientFailoverRow(), tableBacklogRow(),
		rollingRestartRow(), linkCopyRow(), linkLagRow(), linkLimitsRow(), linkIdleRow()}
}

// line returns a line with one figure of a turn of Chronik.
func (turn benchTurn) line(figure string) benchLine {
	return benchLine{what: turn.name + ", " + figure, ours: sampleKey{turn.name, sideChronik, figure}}
}

// on returns the same turn for another side.
func (turn benchTurn) on(side string) benchTurn {
	turn.side = side
	return turn
}

// against makes the same figure of another turn the baseline.
func (l benchLine) against(name string, turn benchTurn) benchLine {
	l.baselineName, l.baseline = name, sampleKey{turn.name, turn.side, l.ours.figure}
	return l
}

func (l benchLine) againstKafka() benchLine {
	return l.against("Kafka", benchTurn{name: l.ours.turn, side: sideKafka})
}

// besideKafka shows Kafka's figure, but leaves it out of the goal.
func (l benchLine) besideKafka() benchLine {
	l.absolute = true
	return l.againstKafka()
}

func (l benchLine) atLeast(goal float64) benchLine {
	l.min = goal
	return l
}

func (l benchLine) atMost(goal float64) benchLine {
	l.max = goal
	return l
}

// producerTurn measures producers on a topic of their own. start is turnRun.start or turnRun.startWarm.
func producerTurn(name string, start func(*turnRun), partitions int32, batch, seconds int, args ...string) benchTurn {
	return benchTurn{name, sideChronik, func(r *turnRun) {
		start(r)
		r.create(benchTopic, partitions, nil)
		f := r.produce(benchTopic, batch, seconds, args...)
		if len(r.nodes) == 1 {
			cache := e2e.FetchCacheBytes(r.t, r.nodes[0])
			f.PeakRSS -= cache
			r.record("MB of fetch cache", float64(cache)/1e6)
		}
		r.recordLoad(f)
	}}
}

func (r *turnRun) recordLoad(f e2e.Figures) {
	r.record(figureRate, f.MBPerSec)
	r.record(figureP50, f.P50)
	r.record(figureP99, f.P99)
	r.record(figureCPU, f.CPUPerGB)
	r.record(figureMemory, float64(f.PeakRSS)/1e6)
}

// diskTurn measures the disk alone, and records the share of each of some nodes.
func diskTurn(nodes int) benchTurn {
	return benchTurn{"2 MiB writes", sideDisk, func(r *turnRun) {
		free, err := freeSpace(r.run.dir)
		if err != nil || free < benchReserve+1e9 {
			r.t.Fatalf("%d bytes are free in %s: %v", free, r.run.dir, err)
		}
		rate, err := diskRate(r.run.dir, min(8<<30, free-benchReserve), 3*time.Second)
		if err != nil {
			r.t.Fatal(err)
		}
		r.record(figureRate, rate/float64(nodes))
	}}
}

func writeAmplificationRow() experiment {
	e := experiment{name: "writes", method: "2 GB at full speed. The kernel's count of the bytes " +
		"that the process wrote, from the start of the load until it has been idle for a second and has " +
		"stopped cleanly. " + lightWritesMethod}
	turn := benchTurn{"16 KB batches, 100 partitions", sideChronik, func(r *turnRun) {
		r.start()
		r.create(benchTopic, 100, nil)
		r.awaitIdle()
		before := bytesWritten(r.t, r.broker.pids[0])
		var f e2e.Figures
		r.profile("", 5, func() { f = r.fill(benchTopic, 16<<10, r.run.bytes(2)) })
		r.awaitIdle()
		written := stopAndCountWrites(r.t, r.nodes[0], r.broker.pids[0]) - before
		if written < f.TotalBytes {
			r.t.Fatalf("only %d of %d bytes were counted; set TMPDIR to a disk", written, f.TotalBytes)
		}
		r.record(figureWritten, float64(written)/float64(f.TotalBytes))
		r.record(figureRate, f.MBPerSec)
	}}
	light := lightWritesTurn()
	e.turns = []benchTurn{turn, light}
	e.lines = []benchLine{turn.line(figureWritten).atMost(1.15), light.line(figureWritten).atMost(2.3)}
	return e
}

func diskThroughputRow() experiment {
	disk := diskTurn(1)
	turn := producerTurn("64 KB batches", (*turnRun).start, 16, 64<<10, 6)
	return experiment{name: "large-batches", method: "6 s at full speed.", turns: []benchTurn{turn, disk},
		lines: []benchLine{turn.line(figureRate).against("disk", disk).atLeast(0.85)}}
}

func manyPartitionsRow() experiment {
	few := producerTurn("4 KB batches, 16 partitions", (*turnRun).start, 16, 4<<10, 5)
	many := producerTurn("4 KB batches, 10,000 partitions", (*turnRun).start, 10_000, 4<<10, 20)
	return experiment{name: "partitions", turns: []benchTurn{few, many},
		method: "20 s at full speed, to all partitions in turn; the baseline runs for 5 s. " +
			"Memory is the peak since the node started.",
		lines: []benchLine{
			many.line(figureRate).against("16 partitions", few).atLeast(0.7),
			many.line(figureMemory).atMost(500)}}
}

func openLoopRow() experiment {
	turn := producerTurn("5,000 batches of 16 KB a second", (*turnRun).startWarm, 16, 16<<10, 5, "--rate", "5000")
	return experiment{name: "loaded-latency", method: "5 s in open loop: a latency counts from when the batch was due.",
		turns: []benchTurn{turn, turn.on(sideKafka)},
		lines: []benchLine{turn.line(figureP99).againstKafka().atMost(1.25)}}
}

func smallBatchRows() experiment {
	small := producerTurn("1 KB batches", (*turnRun).startWarm, 16, 1<<10, 3)
	medium := producerTurn("16 KB batches", (*turnRun).startWarm, 16, 16<<10, 3)
	return experiment{name: "small-batches",
		method: "3 s at full speed.",
		turns:  []benchTurn{small, small.on(sideKafka), medium, medium.on(sideKafka)},
		lines: []benchLine{
			small.line(figureRate).againstKafka().atLeast(2),
			medium.line(figureRate).againstKafka().atLeast(1.5)}}
}

func clusterRow() experiment {
	disk := diskTurn(3)
	turn := producerTurn("3 nodes, 64 KB batches", (*turnRun).startWarm, 16, 64<<10, 8)
	return experiment{name: "cluster", nodes: 3, either: true,
		turns:  []benchTurn{turn, disk, turn.on(sideKafka)},
		method: "8 s at full speed, replication factor 3. The nodes share the disk and the CPUs.",
		lines: []benchLine{
			turn.line(figureRate).againstKafka().atLeast(1.3),
			turn.line(figureRate).against("a third of the disk", disk).atLeast(0.8)}}
}

func clusterLatencyRow() experiment {
	turn := producerTurn("3 nodes, 500 batches of 16 KB a second", (*turnRun).startWarm, 16, 16<<10, 15, "--rate", "500")
	return experiment{name: "cluster-latency", nodes: 3, turns: []benchTurn{turn, turn.on(sideKafka)},
		method: "15 s in open loop, replication factor 3.",
		lines:  []benchLine{turn.line(figureP50).againstKafka(), turn.line(figureP99).againstKafka()}}
}

func startUpRow() experiment {
	restart := func(name string, partitions int32, fill func(*turnRun)) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) {
			r.start()
			r.create(benchTopic, partitions, nil)
			fill(r)
			r.awaitIdle()
			n := r.nodes[0]
			n.Damaged = true // verifying gigabytes would take longer than the turn
			n.Kill()
			began := time.Now()
			n.Launch(r.t)
			awaitFirstAck(r.t, n.Addr, benchTopic)
			r.record(figureStart, time.Since(began).Seconds())
		}}
	}
	many := restart("start-up, 10,000 partitions", 10_000, func(*turnRun) {})
	used := restart("start-up, 10,000 partitions that all have records", 10_000, func(r *turnRun) {
		r.fill(benchTopic, 1<<10, 11e6)
	})
	large := restart("start-up, large directory", 16, func(r *turnRun) {
		r.fill(benchTopic, 256<<10, r.run.bytes(10))
	})
	return experiment{name: "start", unpublished: true, optional: true, turns: []benchTurn{many, used, large},
		method: "From the start of the process to the first acknowledgement, after kill -9 of an " +
			"idle node. In the first line, 1,000 of the partitions have a record. " +
			"The large directory has 10 GB in 16 partitions.",
		lines: []benchLine{many.line(figureStart).atMost(1.5), used.line(figureStart).atMost(1.5),
			large.line(figureStart).atMost(1)}}
}

// awaitFirstAck returns as soon as a node that is starting has acknowledged a record.
func awaitFirstAck(t *testing.T, addr, topic string) {
	t.Helper()
	e2e.Eventually(t, 2*time.Minute, "a first acknowledgement", func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		_ = conn.Close()
		cl := e2e.Client(t, []string{addr}, kgo.MetadataMinAge(10*time.Millisecond), kgo.ProducerLinger(0),
			kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond }))
		defer cl.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		return cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("x")}).FirstErr()
	})
}
