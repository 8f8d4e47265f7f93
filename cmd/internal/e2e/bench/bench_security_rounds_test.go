//go:build e2e

package bench

import (
	"fmt"
	"testing"

	"chronik/cmd/internal/e2e"
)

// securitySeconds is the length of a round with the full method.
const securitySeconds = 3

// contest runs the rounds of the security benchmark, and collects its results.
type contest struct {
	t       *testing.T
	rounds  int
	seconds int
	bench   string
	lines   []benchLine
	samples samples
}

func newContest(t *testing.T) *contest {
	t.Helper()
	e2e.Classpath(t)
	e2e.Binary(t)
	t.Logf("load average before the run: %.1f", machineLoad(t))
	return &contest{t: t, bench: e2e.BenchBinary(t), samples: samples{},
		rounds:  benchNumber(t, "CHRONIK_BENCH_ROUNDS", benchRounds),
		seconds: benchNumber(t, "CHRONIK_BENCH_SECONDS", securitySeconds)}
}

// add records a line with its values. baseline may be nil.
func (c *contest) add(l benchLine, ours, baseline []float64) {
	l.ours, l.baseline = ownFigure(l.what, "ours"), ownFigure(l.what, "baseline")
	c.samples[l.ours], c.samples[l.baseline] = ours, baseline
	c.lines = append(c.lines, l)
}

// run runs chronik-bench.
func (c *contest) run(mode, addr string, pids []int, args ...string) e2e.Figures {
	c.t.Helper()
	f, err := e2e.RunBench(c.t, c.bench, mode, addr, pids, args...)
	if err != nil {
		c.t.Fatal(err)
	}
	return f
}

// alternate runs something for both brokers, round by round, each time on a topic of its own.
func (c *contest) alternate(both []competitor, name string, partitions int32,
	run func(b competitor, topic string) e2e.Figures) (ours, kafka []e2e.Figures) {
	c.t.Helper()
	for i := range c.rounds {
		for k, b := range both {
			topic := fmt.Sprintf("%s-%d", name, i)
			b.create(c.t, topic, partitions, nil)
			f := run(b, topic)
			b.remove(c.t, topic)
			if k == 0 {
				ours = append(ours, f)
			} else {
				kafka = append(kafka, f)
			}
		}
	}
	return ours, kafka
}

// both records the throughput of both brokers.
func (c *contest) both(work string, ours, kafka []e2e.Figures) {
	var a, b []float64
	for i := range ours {
		a, b = append(a, ours[i].MBPerSec), append(b, kafka[i].MBPerSec)
	}
	c.add(benchLine{what: work + ", MB/s", baselineName: "Kafka", min: 1}, a, b)
}
