package bench

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"chronik/cmd/e2e"
)

// row is one figure of the security benchmark: every round of both brokers, and what is aimed at.
type row struct {
	Work   string
	Figure string
	Ours   []float64
	Kafka  []float64
	Goal   float64 // for the ratio to Kafka, or for our own figure where Kafka has none; 0: none
	Low    bool    // less is better
}

// value is what the goal is about.
func (r row) value() float64 {
	if len(r.Kafka) == 0 {
		return e2e.Median(r.Ours)
	}
	return e2e.Median(r.Ours) / e2e.Median(r.Kafka)
}

func (r row) verdict() string {
	switch v := r.value(); {
	case r.Goal == 0:
		return ""
	case r.Low && v <= r.Goal || !r.Low && v >= r.Goal:
		return "met"
	default:
		return fmt.Sprintf("missed: %.1f times off", max(v/r.Goal, r.Goal/v))
	}
}

func (r row) String() string {
	sign := ">="
	if r.Low {
		sign = "<="
	}
	s := fmt.Sprintf("| %s | %s | %.2f (%.2f-%.2f) |", r.Work, r.Figure, e2e.Median(r.Ours),
		slices.Min(r.Ours), slices.Max(r.Ours))
	if len(r.Kafka) > 0 {
		s += fmt.Sprintf(" %.2f (%.2f-%.2f) | %.2f |", e2e.Median(r.Kafka),
			slices.Min(r.Kafka), slices.Max(r.Kafka), r.value())
	} else {
		s += " | |"
	}
	if r.Goal == 0 {
		return s + " | |"
	}
	return s + fmt.Sprintf(" %s %.2f | %s |", sign, r.Goal, r.verdict())
}

// contest runs the rounds of the security benchmark, and collects its rows.
type contest struct {
	t       *testing.T
	rounds  int
	seconds int
	bench   string
	rows    []row
}

func newContest(t *testing.T) *contest {
	t.Helper()
	e2e.Classpath(t)
	e2e.Binary(t)
	t.Logf("load average before the run: %.1f", machineLoad(t))
	return &contest{t: t, bench: e2e.BenchBinary(t),
		rounds: benchNumber(t, "CHRONIK_BENCH_ROUNDS", 3), seconds: benchNumber(t, "CHRONIK_BENCH_SECONDS", 3)}
}

func (c *contest) add(r row) {
	c.t.Helper()
	c.rows = append(c.rows, r)
	c.t.Log(r)
	if os.Getenv("CHRONIK_BENCH_GOALS") != "" && strings.HasPrefix(r.verdict(), "missed") {
		c.t.Errorf("%s, %s: the goal is missed", r.Work, r.Figure)
	}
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

// both makes a row of a figure.
func (c *contest) both(work, figure string, ours, kafka []e2e.Figures,
	of func(e2e.Figures) float64, goal float64, low bool) {
	c.t.Helper()
	r := row{Work: work, Figure: figure, Goal: goal, Low: low}
	for i := range ours {
		r.Ours, r.Kafka = append(r.Ours, of(ours[i])), append(r.Kafka, of(kafka[i]))
	}
	c.add(r)
}

func throughput(f e2e.Figures) float64 { return f.MBPerSec }
