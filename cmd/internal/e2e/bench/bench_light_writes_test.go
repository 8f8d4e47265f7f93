//go:build e2e

package bench

import (
	"fmt"
	"testing"
	"time"

	"chronik/cmd/internal/e2e"
)

const lightWritesMethod = "The light load runs on a node with 512 MiB and `log.defragment.delay.ms=2000`, and counts for 60 s " +
	"after 35 s of warm-up, with defragmentation."

// lightWritesTurn measures the steady state of a long-lived topic. The small node reaches it sooner.
func lightWritesTurn() benchTurn {
	return benchTurn{"the same at 10 MB/s", sideChronik, func(r *turnRun) {
		r.startWith("node.memory.bytes=536870912", "log.defragment.delay.ms=2000")
		r.create(benchTopic, 100, nil)
		produce := func(seconds int) (bytes int64) {
			return r.load("produce", benchTopic, "--batch", fmt.Sprint(16<<10), "--rate", "610", "--warm-up", "0s",
				"--duration", fmt.Sprint(time.Duration(r.seconds(seconds))*time.Second)).TotalBytes
		}
		produce(35)
		before := bytesWritten(r.t, r.broker.pids[0])
		const drainedMetric = "chronik_drained_bytes_total"
		drained := e2e.Metric(r.t, r.nodes[0], drainedMetric)
		produced := produce(60)
		drained = e2e.Metric(r.t, r.nodes[0], drainedMetric) - drained
		// The figure would be too good. A short run publishes none, and ends before the defragmentation delay.
		if !testing.Short() && float64(drained) < float64(produced)/2 {
			r.t.Fatalf("only %d of %d bytes were defragmented, since the disk was busy; repeat the run", drained, produced)
		}
		r.record(figureWritten, float64(bytesWritten(r.t, r.broker.pids[0])-before)/float64(produced))
	}}
}
