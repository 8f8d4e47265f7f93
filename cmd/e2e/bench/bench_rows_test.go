package bench

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/e2e"
)

// The figures that turns record.
const (
	figureRate    = "MB/s"
	figureCPU     = "CPU-s/GB"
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
	return []experiment{writeAmplificationRow(), diskThroughputRow(), manyPartitionsRow(), openLoopRow(),
		smallBatchRows(), consumeRow(), fairnessRow(), clusterRow(), smallBatchLatencyRow(), startUpRow()}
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
		r.recordLoad(r.produce(benchTopic, batch, seconds, args...))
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
	e := experiment{name: "writes", method: fmt.Sprintf("%d GB at full speed. The kernel's count of the bytes "+
		"that the process wrote, from the start of the load until it has been idle for a second and has "+
		"stopped cleanly.", benchGB)}
	for _, kb := range []int{16, 64} {
		for _, partitions := range []int32{16, 100} {
			name := fmt.Sprintf("%d KB batches, %d partitions", kb, partitions)
			turn := benchTurn{name, sideChronik, func(r *turnRun) {
				r.start()
				r.create(benchTopic, partitions, nil)
				r.awaitIdle()
				before := bytesWritten(r.t, r.broker.pids[0])
				var f e2e.Figures
				r.profile("", 5, func() { f = r.fill(benchTopic, kb<<10, int64(r.run.gb)*1e9) })
				r.awaitIdle()
				written := stopAndCountWrites(r.t, r.nodes[0], r.broker.pids[0]) - before
				if written < f.TotalBytes {
					r.t.Fatalf("only %d of %d bytes were counted; set TMPDIR to a disk", written, f.TotalBytes)
				}
				r.record(figureWritten, float64(written)/float64(f.TotalBytes))
				r.record(figureRate, f.MBPerSec)
			}}
			e.turns, e.lines = append(e.turns, turn), append(e.lines, turn.line(figureWritten).atMost(1.15))
		}
	}
	return e
}

func diskThroughputRow() experiment {
	disk := diskTurn(1)
	small := producerTurn("64 KB batches", (*turnRun).start, 16, 64<<10, 30)
	large := producerTurn("256 KB batches", (*turnRun).start, 16, 256<<10, 30)
	return experiment{name: "large-batches", method: "30 s at full speed.", turns: []benchTurn{small, disk, large},
		lines: []benchLine{
			small.line(figureRate).against("disk", disk).atLeast(0.85),
			large.line(figureRate).against("disk", disk).atLeast(0.85)}}
}

func manyPartitionsRow() experiment {
	few := producerTurn("4 KB batches, 16 partitions", (*turnRun).start, 16, 4<<10, 20)
	many := producerTurn("4 KB batches, 10,000 partitions", (*turnRun).start, 10_000, 4<<10, 60)
	return experiment{name: "partitions", turns: []benchTurn{few, many},
		method: "60 s at full speed, to all partitions in turn; the baseline runs for 20 s. " +
			"Memory is the peak since the node started.",
		lines: []benchLine{
			many.line(figureRate).against("16 partitions", few).atLeast(0.7),
			many.line(figureMemory).atMost(500)}}
}

func openLoopRow() experiment {
	turn := producerTurn("5,000 batches of 16 KB a second", (*turnRun).startWarm, 16, 16<<10, 10, "--rate", "5000")
	return experiment{name: "loaded-latency", method: "10 s in open loop: a latency counts from when the batch was due.",
		turns: []benchTurn{turn, turn.on(sideKafka)},
		lines: []benchLine{turn.line(figureP99).againstKafka().atMost(1.25)}}
}

func smallBatchRows() experiment {
	small := producerTurn("1 KB batches", (*turnRun).startWarm, 16, 1<<10, 6)
	medium := producerTurn("16 KB batches", (*turnRun).startWarm, 16, 16<<10, 6)
	return experiment{name: "small-batches",
		method: "6 s at full speed. CPU is the user and system time of the broker's process.",
		turns:  []benchTurn{small, small.on(sideKafka), medium, medium.on(sideKafka)},
		lines: []benchLine{
			small.line(figureRate).againstKafka().atLeast(2),
			medium.line(figureRate).againstKafka().atLeast(1.3),
			small.line(figureCPU).againstKafka().atMost(0.4),
			medium.line(figureCPU).againstKafka().atMost(0.4)}}
}

func consumeRow() experiment {
	turn := benchTurn{"consume", sideChronik, measureConsumers}
	e := experiment{name: "consume", turns: []benchTurn{turn, turn.on(sideKafka)},
		method: fmt.Sprintf("%d GB in 64 KB batches, followed by 0.5 GB in another topic. "+
			"One connection per partition fetches 1 MiB at a time. "+
			"Uncached: one pass after the broker's files were dropped from the page cache; for one partition, "+
			"four such passes over different ones. Cached: 3 s of further passes.", benchGB)}
	for _, scope := range []string{"one partition", "all partitions"} {
		for _, cache := range []string{"uncached", "cached"} {
			part := scope + ", " + cache + ", "
			e.lines = append(e.lines, turn.line(part+figureRate).againstKafka().atLeast(1),
				turn.line(part+figureCPU).againstKafka().atMost(1))
		}
	}
	return e
}

func measureConsumers(r *turnRun) {
	r.start()
	r.create(benchTopic, 16, nil)
	r.create("newer", 16, nil)
	r.fill(benchTopic, 64<<10, int64(r.run.gb)*1e9)
	r.fill("newer", 64<<10, 500e6) // displaces the topic from the broker's own memory
	r.awaitIdle()
	record := func(part string, rate, cpu float64) {
		r.record(part+", "+figureRate, rate)
		r.record(part+", "+figureCPU, cpu)
	}
	bytesRead := func() int64 { return e2e.ProcField(r.t, r.broker.pids[0], "io", `(?m)^read_bytes: (\d+)`) }
	// Each pass is given by the flags that select its partitions.
	measure := func(scope string, passes ...[]string) {
		var mb, seconds, cpu, read float64
		r.profile(scope+" uncached", 5, func() {
			for _, pass := range passes {
				dropCaches(r.t, r.broker.dirs)
				before := bytesRead()
				f := r.load("consume", benchTopic, append(pass, "--once")...)
				size := float64(f.TotalBytes) / 1e6
				mb, seconds, cpu = mb+size, seconds+size/f.MBPerSec, cpu+size*f.CPUPerGB
				read += float64(bytesRead()-before) / 1e6
			}
		})
		if read < mb/2 {
			r.t.Fatalf("%s: only %.0f of %.0f MB came from the disk; the data was still cached", scope, read, mb)
		}
		record(scope+", uncached", mb/seconds, cpu/mb)
		r.record(scope+", uncached, "+figureRead, read/mb)
		r.profile(scope+" cached", r.seconds(3), func() {
			f := r.load("consume", benchTopic, append(passes[len(passes)-1],
				"--warm-up", "200ms", "--duration", fmt.Sprintf("%ds", r.seconds(3)))...)
			record(scope+", cached", f.MBPerSec, f.CPUPerGB)
		})
	}
	only := func(partition string) []string { return []string{"--only-partition", partition} }
	measure("one partition", only("1"), only("5"), only("9"), only("13"))
	measure("all partitions", nil)
}

func fairnessRow() experiment {
	const seconds = 6
	beside := func(name string, neighbour ...string) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) {
			r.startWarm()
			r.create(benchTopic, 4, nil)
			var wg sync.WaitGroup
			defer wg.Wait()
			if neighbour != nil {
				r.create("neighbour", 1, map[string]*string{"max.message.bytes": new(fmt.Sprint(32 << 20))})
				wg.Go(func() {
					longer := fmt.Sprintf("%ds", r.seconds(seconds)+1)
					args := append(neighbour, "--connections", "1", "--duration", longer)
					f, err := r.tryLoad("produce", "neighbour", args...)
					if err != nil {
						r.t.Error(err)
					}
					r.record("MB/s of the neighbour", f.MBPerSec)
				})
			}
			f := r.produce(benchTopic, 1<<10, seconds, "--rate", "300", "--connections", "4")
			wg.Wait()
			r.record(figureP50, f.P50)
			r.record(figureP99, f.P99)
		}}
	}
	alone := beside("light producer alone")
	busy := beside("light producer beside a busy partition", "--batch", "16384")
	huge := beside("light producer beside 16 MB batches", "--batch", fmt.Sprint(16<<20), "--rate", "1")
	return experiment{name: "neighbours", turns: []benchTurn{alone, busy, huge},
		method: "6 s of 300 batches of 1 KB a second in open loop, over 4 connections and 4 partitions. " +
			"The neighbour has one connection and one partition, and sends 16 KB batches at full speed, " +
			"or one 16 MB batch a second.",
		lines: []benchLine{
			busy.line(figureP99).against("alone", alone).atMost(3),
			huge.line(figureP99).against("alone", alone).atMost(3)}}
}

func clusterRow() experiment {
	disk := diskTurn(3)
	turn := producerTurn("3 nodes, 64 KB batches", (*turnRun).startWarm, 16, 64<<10, 8)
	return experiment{name: "cluster", nodes: 3, either: true, turns: []benchTurn{turn, disk, turn.on(sideKafka)},
		method: "8 s at full speed, replication factor 3. The nodes share the disk and the CPUs.",
		lines: []benchLine{
			turn.line(figureRate).againstKafka().atLeast(1.3),
			turn.line(figureRate).against("a third of the disk", disk).atLeast(0.8)}}
}

func smallBatchLatencyRow() experiment {
	turn := producerTurn("2,000 batches of 1 KB a second", (*turnRun).startWarm, 16, 1<<10, 5, "--rate", "2000")
	release := turn.on(sideRelease)
	return experiment{name: "latency", turns: []benchTurn{turn, release},
		method: "5 s in open loop, beside Chronik 0.1.0, which is built from the git history.",
		// The goal is to be no slower; its margin is for the spread between rounds.
		lines: []benchLine{
			turn.line(figureP50).against("Chronik 0.1.0", release).atMost(1.1),
			turn.line(figureP99).against("Chronik 0.1.0", release).atMost(1.25)}}
}

func startUpRow() experiment {
	const dataPerGB = 2.5e9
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
		r.fill(benchTopic, 256<<10, int64(r.run.gb)*dataPerGB)
	})
	return experiment{name: "start", turns: []benchTurn{many, used, large},
		method: fmt.Sprintf("From the start of the process to the first acknowledgement, after kill -9 of an "+
			"idle node. In the first line, 1,000 of the partitions have a record. "+
			"The large directory has %.0f GB in 16 partitions.", benchGB*dataPerGB/1e9),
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
