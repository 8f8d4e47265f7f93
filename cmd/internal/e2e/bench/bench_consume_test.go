//go:build e2e

package bench

import (
	"fmt"
	"slices"
	"time"

	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
)

const consumeMethod = "1.5 GB in 16 KB batches, followed by 0.5 GB in another topic. " +
	"One connection per partition fetches 1 MiB at a time. " +
	"Uncached: one pass after the broker's files were dropped from the page cache; for one partition, " +
	"four such passes over different ones. Cached: 2 s of further passes."

// The parts of measureConsumers.
const (
	allCached     = "all partitions, cached"
	allUncached   = "all partitions, uncached"
	firstUncached = "all partitions, uncached, unrehearsed"
	oneUncached   = "one partition, uncached"
)

// reportingDelay is longer than a Linux guest waits before it returns free pages to its host. A pass that starts sooner
// could be stalled by the return of those that the last one freed.
const reportingDelay = 3 * time.Second

func (turn benchTurn) consumeLine(part, figure string) benchLine {
	return turn.line(part + ", " + figure).againstKafka()
}

// consumeRow reads batches where the log has written them.
func consumeRow() experiment {
	turn := benchTurn{"consume", sideChronik, func(r *turnRun) {
		r.startWith(noFetchCache, noDefragmentation)
		fillForConsumers(r, 64<<10)
		measureConsumers(r, false)
	}}
	line := turn.consumeLine
	return experiment{name: "consume", turns: []benchTurn{turn, turn.on(sideKafka)}, method: consumeMethod,
		lines: []benchLine{
			line(allCached, figureRate).atLeast(1), line(allCached, figureCPU).atMost(1),
			line(allUncached, figureRate).atLeast(1), line(allUncached, figureCPU),
			line(oneUncached, figureRate).atLeast(0.9), line(oneUncached, figureCPU)}}
}

// oldReadRow reads batches that were defragmented.
func oldReadRow() experiment {
	turn := benchTurn{"defragmented", sideChronik, func(r *turnRun) {
		r.startWith(noFetchCache, fmt.Sprint("log.defragment.delay.ms=", replayDelay.Milliseconds()))
		fillForConsumers(r, 16<<10)
		if r.side == sideChronik {
			r.awaitDefragmentation()
		}
		r.measureUncached(firstUncached, false, nil)
		measureConsumers(r, true)
	}}
	line := turn.consumeLine
	return experiment{name: "old-read", turns: []benchTurn{turn, turn.on(sideKafka)},
		method: consumeMethod + " The node first idles until it has defragmented them. " +
			"After the first, each uncached pass is rehearsed 3 s earlier.",
		lines: []benchLine{
			line(allCached, figureRate).atLeast(0.85), line(allCached, figureCPU).atMost(1.6),
			line(allUncached, figureRate).atLeast(0.95), line(allUncached, figureCPU).atMost(1.5),
			line(oneUncached, figureRate).atLeast(1), line(oneUncached, figureCPU).atMost(1.2),
			line(firstUncached, figureRate), line(firstUncached, figureCPU)}}
}

func fillForConsumers(r *turnRun, newerBatch int) {
	r.create(benchTopic, 16, nil)
	r.create("newer", 16, nil)
	r.fill(benchTopic, 16<<10, r.run.bytes(1.5))
	r.fill("newer", newerBatch, 500e6) // displaces the topic from the broker's own memory
	r.awaitIdle()
}

func measureConsumers(r *turnRun, rehearsed bool) {
	only := func(partition string) []string { return []string{"--only-partition", partition} }
	r.measureUncached(oneUncached, rehearsed, only("1"), only("5"), only("9"), only("13"))
	r.measureUncached(allUncached, rehearsed, nil)
	f := r.timed("consume", benchTopic, 2)
	r.record(allCached+", "+figureRate, f.MBPerSec)
	r.record(allCached+", "+figureCPU, f.CPUPerGB)
}

// measureUncached records the totals of some passes, each given by the flags that select its partitions.
//
// A virtual machine pays for the first touch of memory that it has returned to its host. How much that is depends on what
// each side did before. After a rehearsal, both reuse memory, as a node with a full page cache does.
func (r *turnRun) measureUncached(part string, rehearsed bool, passes ...[]string) {
	bytesRead := func() int64 { return e2e.ProcField(r.t, r.broker.pids[0], "io", `(?m)^read_bytes: (\d+)`) }
	var mb, seconds, cpu, read float64
	r.profile(part, 5, func() {
		for _, pass := range passes {
			pass = slices.Concat(pass, []string{"--once"})
			if rehearsed && r.run.profiles == "" { // it would fill the profile
				r.load("consume", benchTopic, pass...)
				objectstore.Goroutines{}.Sleep(r.t.Context(), reportingDelay)
			}
			awaitUnmapped(r.t, r.broker.pids[0])
			dropCaches(r.t, r.broker.dirs)
			before := bytesRead()
			f := r.load("consume", benchTopic, pass...)
			size := float64(f.TotalBytes) / 1e6
			mb += size
			seconds += size / f.MBPerSec
			cpu += size * f.CPUPerGB
			read += float64(bytesRead()-before) / 1e6
		}
	})
	if read < mb/2 {
		r.t.Fatalf("%s: only %.0f of %.0f MB came from the disk; the data was still cached", part, read, mb)
	}
	r.record(part+", "+figureRate, mb/seconds)
	r.record(part+", "+figureCPU, cpu/mb)
	r.record(part+", "+figureRead, read/mb)
}
