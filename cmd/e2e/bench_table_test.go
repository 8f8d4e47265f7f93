package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	chart "github.com/go-analyze/charts/chartdraw"
	"github.com/go-analyze/charts/chartdraw/drawing"
)

// row is one figure of one work: every round of both brokers, and what is aimed at.
type row struct {
	Work   string
	Figure string
	Ours   []float64
	Kafka  []float64 `json:",omitempty"`
	Goal   float64   `json:",omitempty"` // for the ratio to Kafka, or for our own figure where Kafka has none; 0: none
	Low    bool      `json:",omitempty"` // less is better
}

// value is what the goal is about.
func (r row) value() float64 {
	if len(r.Kafka) == 0 {
		return median(r.Ours)
	}
	return median(r.Ours) / median(r.Kafka)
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
	s := fmt.Sprintf("| %s | %s | %.2f (%.2f-%.2f) |", r.Work, r.Figure, median(r.Ours), least(r.Ours), most(r.Ours))
	if len(r.Kafka) > 0 {
		s += fmt.Sprintf(" %.2f (%.2f-%.2f) | %.2f |", median(r.Kafka), least(r.Kafka), most(r.Kafka), r.value())
	} else {
		s += " | |"
	}
	if r.Goal == 0 {
		return s + " | |"
	}
	return s + fmt.Sprintf(" %s %.2f | %s |", sign, r.Goal, r.verdict())
}

func least(v []float64) float64 { return sorted(v)[0] }
func most(v []float64) float64  { return sorted(v)[len(v)-1] }

// contest is one of the works of `task bench` beside TestBench: rounds, and the rows that came of them.
type contest struct {
	t       *testing.T
	rounds  int
	seconds int
	bench   string
	rows    []row
}

// newContest skips unless CHRONIK_BENCH names rounds. At the end the rows go to CHRONIK_BENCH_OUT, when set. A missed goal is
// told, and fails the test with CHRONIK_BENCH_GOALS.
func newContest(t *testing.T) *contest {
	t.Helper()
	c := &contest{t: t, seconds: 4}
	fmt.Sscan(os.Getenv("CHRONIK_BENCH"), &c.rounds)
	if c.rounds == 0 {
		t.Skip("set CHRONIK_BENCH=5 (rounds) to compare with Apache Kafka")
	}
	fmt.Sscan(os.Getenv("CHRONIK_BENCH_SECONDS"), &c.seconds)
	classpath(t)
	c.bench = benchBinary(t)
	Binary(t)
	t.Logf("the machine's load was %.1f before: figures are worth something where nothing else runs", machineLoad(t))
	t.Cleanup(c.write)
	return c
}

// machineLoad is how many processes ran or waited for a CPU or a disk, over the last minute.
func machineLoad(t testing.TB) (load float64) {
	t.Helper()
	raw, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Sscan(string(raw), &load); err != nil {
		t.Fatal(err)
	}
	return load
}

func (c *contest) add(r row) {
	c.t.Helper()
	c.rows = append(c.rows, r)
	c.t.Log(r)
	if os.Getenv("CHRONIK_BENCH_GOALS") != "" && strings.HasPrefix(r.verdict(), "missed") {
		c.t.Errorf("%s, %s: the goal is missed", r.Work, r.Figure)
	}
}

// full is a figure of chronik-bench with all that it may say.
type full struct {
	figures
	P999     float64 `json:"p999_ms"`
	Late     int64   `json:"late_sends"`
	Produced float64 `json:"produced_mb_per_s"`
}

// run runs chronik-bench for the seconds of a round.
func (c *contest) run(mode, addr string, pids []int, args ...string) full {
	c.t.Helper()
	out, err := c.try(mode, addr, pids, args...)
	if err != nil {
		c.t.Fatal(err)
	}
	return out
}

func (c *contest) try(mode, addr string, pids []int, args ...string) (f full, err error) {
	line := []string{mode, "--bootstrap", addr, "--duration", fmt.Sprintf("%ds", c.seconds)}
	for _, p := range pids {
		line = append(line, "--pid", fmt.Sprint(p))
	}
	out, err := Run(c.t, 5*time.Minute, "", c.bench, append(line, args...)...)
	if err == nil {
		err = json.Unmarshal([]byte(out), &f)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", strings.Join(line, " "), err, out)
	}
	return f, err
}

// write keeps this test's rows as JSON, and makes the table and the plot of all tests' anew.
func (c *contest) write() {
	dir := os.Getenv("CHRONIK_BENCH_OUT")
	if dir == "" || len(c.rows) == 0 {
		return
	}
	works := filepath.Join(dir, "works")
	if err := os.MkdirAll(works, 0o755); err != nil {
		c.t.Error(err)
		return
	}
	raw, _ := json.MarshalIndent(c.rows, "", " ")
	if err := os.WriteFile(filepath.Join(works, c.t.Name()+".json"), append(raw, '\n'), 0o644); err != nil {
		c.t.Error(err)
	}
	var all []row
	files, _ := filepath.Glob(filepath.Join(works, "*.json"))
	for _, f := range files {
		var rs []row
		if b, err := os.ReadFile(f); err != nil || json.Unmarshal(b, &rs) != nil {
			c.t.Errorf("%s: unreadable", f)
		}
		all = append(all, rs...)
	}
	if err := os.WriteFile(filepath.Join(dir, "works.md"), []byte(tableOf(all)), 0o644); err != nil {
		c.t.Error(err)
	}
	out, err := os.Create(filepath.Join(dir, "works.svg"))
	if err != nil {
		c.t.Error(err)
		return
	}
	defer out.Close()
	if err := plotOf(all).Render(chart.SVG, out); err != nil {
		c.t.Error(err)
	}
}

func tableOf(rows []row) string {
	var b strings.Builder
	b.WriteString("Written by `task bench`: medians (least and most) of alternating rounds beside Apache Kafka 4.3.1 with its defaults (no fsync), ours with\nfsync before each acknowledgement. A goal without a ratio is about our own figure. The rounds are in works/.\n\n| Work | figure | ours | Kafka | ratio | goal | |\n|---|---|---|---|---|---|---|\n")
	for _, r := range rows {
		fmt.Fprintln(&b, r)
	}
	b.WriteString("\n![ratios](works.svg)\n")
	return b.String()
}

// plotOf draws ratios, blue where the goal is met, red where it is missed, grey where there is none.
func plotOf(rows []row) chart.BarChart {
	p := chart.BarChart{Title: "ours / Kafka", Height: 520, Width: 2000, BarWidth: 18, Background: chart.Style{Padding: chart.Box{Top: 40, Bottom: 160}},
		XAxis: chart.Style{TextRotationDegrees: 75, FontStyle: chart.FontStyle{FontSize: 7}}}
	for _, r := range rows {
		if len(r.Kafka) == 0 {
			continue
		}
		color := map[bool]string{true: "c93a3a", false: "2a6fdb"}[strings.HasPrefix(r.verdict(), "missed")]
		if r.Goal == 0 {
			color = "9a9a9a"
		}
		c := drawing.ColorFromHex(color)
		p.Bars = append(p.Bars, chart.Value{Value: r.value(), Label: r.Work + ": " + r.Figure, Style: chart.Style{FillColor: c, StrokeColor: c}})
	}
	if len(p.Bars) == 0 {
		p.Bars = []chart.Value{{Value: 1, Label: "Kafka"}}
	}
	return p
}
