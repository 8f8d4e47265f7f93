//go:build e2e

package bench

import (
	"fmt"

	"chronik/cmd/internal/e2e"
)

// The limits of a cloud-like disk, per second.
const cloudMB, cloudRequests = 125, 3000

func cloudRow() experiment {
	limit := benchTurn{"limit", sideDisk, func(r *turnRun) { r.record(figureRate, cloudMB) }}
	turn := func(name string, batch int) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) {
			before := bytesWritten(r.t, r.broker.pids[0])
			f := r.produce(benchTopic, batch, 4)
			r.recordLoad(f)
			r.record(figureWritten, float64(bytesWritten(r.t, r.broker.pids[0])-before)/float64(f.TotalBytes))
		}}
	}
	medium, small := turn("16 KB batches", 16<<10), turn("1 KB batches", 1<<10)
	single := benchTurn{"16 KB batches, 1 node", sideChronik, func(r *turnRun) {
		r.nodeCount = 1
		r.startInCloud()
		medium.measure(r)
	}}
	return experiment{name: "cloud", nodes: 3, setup: (*turnRun).startInCloud,
		turns: []benchTurn{medium, small, single, limit},
		method: "4 s at full speed, replication factor 3. A cgroup limits each of 3 nodes to 125 MB and 3,000 requests " +
			"of writing a second. Injected faults add 1 ms to each sync and to each round trip between nodes. " +
			"The 3 nodes keep running between turns, and their CPU time is summed.",
		lines: []benchLine{
			medium.line(figureRate).against("the disk's limit", limit).atLeast(0.85), medium.line(figureP50),
			medium.line(figureCPU),
			small.line(figureRate).against("the disk's limit", limit), small.line(figureP50), small.line(figureCPU),
			single.line(figureRate).against("the disk's limit", limit)}}
}

// startInCloud starts a warm cluster, and then slows down its disks and links.
func (r *turnRun) startInCloud() {
	var throttles []func(pid int)
	for range r.nodeCount { // first, so that they are removed after the nodes have ended
		throttles = append(throttles, newDiskThrottle(r.t, r.run.dir, cloudMB*1e6, cloudRequests))
	}
	r.use(e2e.StartCluster(r.t, r.nodeCount, "--enable-fault-injection").Nodes...)
	r.warmUp()
	r.create(benchTopic, 16, nil)
	for i, n := range r.nodes {
		throttles[i](n.Cmd.Process.Pid)
		delay := func(kind string, args ...string) {
			e2e.MustRun(r.t, "", e2e.Binary(r.t), append([]string{"fault", "add", kind, "--delay", "1ms",
				"--for", "1h", "--metrics-server", n.MetricsAddr()}, args...)...)
		}
		delay("slow-fsync")
		// One direction has the whole delay, since an idle Go process rounds shorter ones up to a millisecond.
		if len(r.nodes) > 1 {
			delay("delay-link", "--direction", "to", "--node", fmt.Sprint(n.ID%len(r.nodes)+1))
		}
	}
}
