//go:build e2e

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"chronik/cmd/internal/e2e"
)

// idlePercent is the share of a core below which Kafka's compilers count as done.
const idlePercent = 15

// compilerThreads returns the ids of the threads that compile Kafka's code.
func (b *benchRun) compilerThreads() (ids []int) {
	for _, k := range b.kafka {
		tasks, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", k.Cmd.Process.Pid))
		for _, task := range tasks {
			if name, _ := os.ReadFile(task + "/comm"); strings.Contains(string(name), "CompilerThre") {
				id, _ := strconv.Atoi(filepath.Base(task))
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// compilerLoad returns the percentage of a core that Kafka's JIT compilers use during work.
func (b *benchRun) compilerLoad(work func()) float64 {
	used := func() (sum time.Duration) {
		for _, id := range b.compilerThreads() {
			var own time.Duration
			raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", id)) // an idle thread may have ended
			_, _ = fmt.Sscan(string(raw), &own)
			sum += own
		}
		return sum
	}
	before, began := used(), time.Now()
	work()
	return 100 * max(0, used()-before).Seconds() / time.Since(began).Seconds()
}

// niceCompilers sets the compilers' priority, if that is permitted. Among Kafka's busy threads they get so little of
// a small machine that a warm-up takes minutes.
func (b *benchRun) niceCompilers(nice int) {
	for _, id := range b.compilerThreads() {
		_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, nice)
	}
}

// warmUpKafka repeats each kind of load until the compilers are nearly idle, within a limit.
func warmUpKafka(r *turnRun) {
	const seconds = 3
	r.start()
	r.run.niceCompilers(-15)
	defer r.run.niceCompilers(0)
	repeat := func(name string, limit int, load func() e2e.Figures) {
		if r.seconds(seconds) < seconds {
			limit = 1
		}
		for range limit {
			var f e2e.Figures
			percent := r.run.compilerLoad(func() { f = load() })
			fmt.Printf("warm-up, %s: %s %s; %.0f %s\n", name, significant(f.CPUPerRecord), figureCPUEach, percent, figureJIT)
			if percent < idlePercent {
				return
			}
		}
	}
	r.create("warm-up", 16, nil)
	// Small requests come first: what gets compiled depends on the number of calls.
	if len(r.run.kafka) == 1 {
		for i, w := range clientWorkloads {
			topic := fmt.Sprint("clients-", i)
			r.create(topic, w.partitions, nil)
			mode, args := w.arguments(4 * w.rate)
			repeat(w.name, 7, func() e2e.Figures { return r.timed(mode, topic, seconds, args...) })
		}
	}
	repeat("small fetches", 3, func() e2e.Figures { return r.timed("consume", "warm-up", seconds) })
	repeat("1 KB batches", 10*len(r.run.kafka), func() e2e.Figures { return r.produce("warm-up", 1<<10, seconds) })
	repeat("16 KB batches", 2, func() e2e.Figures { return r.produce("warm-up", 16<<10, seconds) })
	repeat("large fetches", 2, func() e2e.Figures { return r.timed("consume", "warm-up", seconds) })
}

// rehearse repeats a turn of a Kafka cluster until its compilers are nearly idle, for at most five minutes. Three virtual
// machines that share two CPUs are not warm after warmUpKafka.
func (b *benchRun) rehearse(t *testing.T, e experiment, turn benchTurn) {
	b.niceCompilers(-15)
	defer b.niceCompilers(0)
	for began, percent := time.Now(), 100.0; percent >= idlePercent && time.Since(began) < 5*time.Minute; {
		r := &turnRun{run: b, side: sideKafka, nodeCount: e.nodeCount()}
		if !t.Run("rehearsal", func(t *testing.T) {
			r.t = t
			percent = b.compilerLoad(func() { turn.measure(r) })
		}) {
			t.FailNow()
		}
		fmt.Printf("warm-up, %s: %.0f %s\n", turn.name, percent, figureJIT)
		if r.seconds(3) < 3 { // a trial run, as in warmUpKafka
			return
		}
	}
}
