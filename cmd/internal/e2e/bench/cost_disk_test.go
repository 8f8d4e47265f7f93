//go:build e2e

package bench

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// tracedCall matches the start of a system call in the output of strace -f -ttt, with its time and name.
var tracedCall = regexp.MustCompile(`(?m)^\d+ +(\d+\.\d+) (\w+)\(`)

// TestDiskCost checks by counting that large batches are written once, and with few requests. It counts from the
// start of the load until the node has stopped cleanly.
func TestDiskCost(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "strace")
	bench := e2e.BenchBinary(t)
	for _, c := range []struct {
		batchKB    int
		partitions int32
		maxPerMB   float64 // writes and syncs other than those of the log's rounds
	}{{16, 100, 2}, {64, 16, 0.75}} {
		t.Run(fmt.Sprintf("%d KB batches, %d partitions", c.batchKB, c.partitions), func(t *testing.T) {
			t.Parallel()
			got := countDiskCost(t, bench, c.batchKB<<10, c.partitions)
			// How many batches share a round depends on the machine's load, so rounds are not judged here.
			// TestCostPerBatch and TestGroupCommit do that.
			other := got.writes + got.syncs - 3*got.rounds // a write, a sync, and a receipt in the page cache
			t.Logf("per MB: %.3f MB written, %.2f writes, %.2f syncs; %.2f rounds of the log, %.2f other requests",
				got.mb, got.writes, got.syncs, got.rounds, other)
			if got.mb < 1 || got.rounds == 0 || got.writes < 2*got.rounds || got.syncs < got.rounds {
				t.Fatal("the counts are too low to be complete; TMPDIR must be on a disk")
			}
			if got.mb > 1.15 {
				t.Errorf("%.3f bytes were written per byte produced; want at most 1.15", got.mb)
			}
			if other > c.maxPerMB {
				t.Errorf("%.2f disk requests per MB besides the log's rounds; want at most %v", other, c.maxPerMB)
			}
		})
	}
}

// diskCost is what a node did for each MB that was produced.
type diskCost struct{ mb, writes, syncs, rounds float64 }

func countDiskCost(t *testing.T, bench string, batch int, partitions int32) diskCost {
	const warmUp, measured = 300e6, 500e6 // the warm-up outlasts the log files that a new node fills with zeros
	trace := filepath.Join(t.TempDir(), "trace")
	// The optional writes depend on the machine's speed. The simulation checks that peaks have none.
	settings := e2e.ConfigFile(t, noDefragmentation, "log.zerofill.below.bytes.per.second=0")
	n := e2e.StandaloneIn(t, filepath.Join(t.TempDir(), "data"), "--config", settings)
	n.Before = []string{"strace", "-f", "--seccomp-bpf", "-ttt", "-e", "raw=all", "-e", "signal=none", "-o", trace,
		"-e", "trace=pwrite64,pwritev,pwritev2,copy_file_range,fdatasync,fsync,syncfs"}
	n.Launch(t)
	t.Cleanup(func() { n.SignalTraced(syscall.SIGKILL) }) // a node outlives its strace
	n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	pid := e2e.Children(n.Cmd.Process.Pid)[0]
	e2e.CreateTopic(t, []string{n.Addr}, "cost", partitions, 1, nil)
	produce := func(batch int, bytes int64) float64 {
		f, err := e2e.RunBench(t, bench, "produce", n.Addr, nil,
			"--topic", "cost", "--batch", fmt.Sprint(batch), "--bytes", fmt.Sprint(bytes))
		if err != nil {
			t.Fatal(err)
		}
		awaitNoWrites(t, pid, time.Second)
		return float64(f.TotalBytes) / 1e6
	}
	produce(64<<10, warmUp)

	const roundsMetric = "chronik_wal_rounds_total"
	began := time.Now()
	written := bytesWritten(t, pid)
	rounds := e2e.Metric(t, n, roundsMetric)
	mb := produce(batch, measured)
	cost := diskCost{rounds: float64(e2e.Metric(t, n, roundsMetric)-rounds) / mb}
	cost.mb = float64(stopAndCountWrites(t, n, pid)-written) / 1e6 / mb
	var writes, syncs float64
	for _, m := range tracedCall.FindAllStringSubmatch(e2e.ReadText(t, trace), -1) {
		if at, _ := strconv.ParseFloat(m[1], 64); at < float64(began.UnixMicro())/1e6 {
			continue
		}
		switch m[2] {
		case "fdatasync", "fsync", "syncfs":
			syncs++
		default:
			writes++
		}
	}
	cost.writes, cost.syncs = writes/mb, syncs/mb
	return cost
}
