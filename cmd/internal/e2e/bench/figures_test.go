//go:build e2e

package bench

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

// figureRow is a row of the table: which figures it shows, how, and the goal for what it shows first.
type figureRow struct {
	what, goal string
	names      []string
	show       func(v ...[]float64) (text string, ok bool)
}

// total, percentiles and worst are ways to show measurements.
func total(format string) func(v ...[]float64) (string, bool) {
	return func(v ...[]float64) (string, bool) {
		sum := 0.0
		for _, x := range v[0] {
			sum += x
		}
		return fmt.Sprintf(format, sum), true
	}
}

func none(v ...[]float64) (string, bool) { text, _ := total("%.0f")(v...); return text, text == "0" }

// percentiles shows how long it took mostly, and nearly always.
func percentiles(p50, p99 float64) func(v ...[]float64) (string, bool) {
	return func(v ...[]float64) (string, bool) {
		s := e2e.Sorted(v[0])
		half, nearly := s[len(s)/2], s[(len(s)*99+99)/100-1]
		return fmt.Sprintf("p50 %.2f s, p99 %.2f s (%d trials)", half, nearly, len(s)), half <= p50 && nearly <= p99
	}
}

func atMost(format string, limit float64) func(v ...[]float64) (string, bool) {
	return func(v ...[]float64) (string, bool) { return fmt.Sprintf(format, most(v[0])), most(v[0]) <= limit }
}

func atLeast(format string, limit float64) func(v ...[]float64) (string, bool) {
	return func(v ...[]float64) (string, bool) {
		least := slices.Min(v[0])
		return fmt.Sprintf(format, least), least >= limit
	}
}

var figureRows = []figureRow{
	{"Acknowledged records checked after kills and network faults", "", []string{"acked"}, total("%.0f")},
	{"Records lost", "0", []string{"lost"}, none},
	{"Records duplicated, with idempotent producers", "0", []string{"duplicated"}, none},
	{"Records reordered", "0", []string{"reordered"}, none},
	{"Acknowledgements per second while nodes are killed repeatedly", "500", []string{"rate while killing"}, atLeast("%.0f", 500)},
	{"Write outage after kill -9 of a leader", "p50 0.5 s, p99 1.5 s", []string{"killed"}, percentiles(0.5, 1.5)},
	{"The same, for Kafka's verifiable producer", "p50 0.5 s, p99 1.5 s", []string{"failover"}, percentiles(0.5, 1.5)},
	{"Write outage after SIGSTOP of a leader", "election timeout, 1 to 2 s, + 1 s", []string{"stopped"}, percentiles(3, 3)},
	{"Write outage after a leader is isolated from its peers", "election timeout, 1 to 2 s, + 1 s", []string{"isolated"}, percentiles(3, 3)},
	{"Time until all partitions accept writes after a network fault ends", "10 s", []string{"healed"}, percentiles(10, 10)},
	{"Highest Raft term in an idle cluster of 3 nodes", "3", []string{"idle term", "idle minutes"}, func(v ...[]float64) (string, bool) {
		return fmt.Sprintf("%.0f after %.1f minutes", most(v[0]), most(v[1])), most(v[0]) <= 3
	}},
	{"Time until 300 partitions have leaders after all 3 nodes restart", "5 s", []string{"settled"}, atMost("%.1f s", 5)},
	{"Recovery of a group coordinator after a million commits and kill -9", "2 s", []string{"coordinator load"}, atMost("%.1f s", 2)},
	{"Replacing a disk under load: data copied, and produce latency", "p99 of acks at most 3 times its own (and 5 ms)", []string{"catch-up GB", "catch-up MB/s", "p99 without", "p99 with"}, func(v ...[]float64) (string, bool) {
		return fmt.Sprintf("%.1f GB at %.0f MB/s; p99 %.1f ms, without the copy %.1f ms", most(v[0]), e2e.Median(v[1]), e2e.Median(v[3]), e2e.Median(v[2])), e2e.Median(v[3]) <= 3*e2e.Median(v[2])+5
	}},
	{"Replacing a disk under load: peak memory of a node", "1,500 MB", []string{"catch-up memory"}, atMost("%.0f MB", 1573)},
	{"1 node, 10,000 partitions: time to create them", "60 s", []string{"created"}, atMost("%.1f s", 60)},
	{"1 node, 10,000 partitions: restart after kill -9", "5 s", []string{"restarted"}, atMost("%.1f s", 5)},
	{"1 node, 10,000 partitions: idle CPU, as a share of one core", "1 %", []string{"idle CPU"}, atMost("%.2f %%", 1)},
	// About 30 MB of idle resident memory are the executable's reclaimable pages.
	{"1 node, 10,000 partitions: idle resident memory", "128 MB", []string{"idle memory"}, atMost("%.0f MB", 128)},
	{"3 nodes, 10,000 replicas each: idle CPU per node, as a share of one core", "1 %", []string{"crowded CPU"}, atMost("%.2f %%", 1)},
	{"3 nodes, 10,000 replicas each: idle resident memory per node", "128 MB", []string{"crowded memory"}, atMost("%.0f MB", 128)},
	{"3 nodes, 10,000 replicas each: time to elect all leaders after kill -9 of all nodes", "", []string{"crowded restart"}, total("%.1f s")},
	{"3 nodes, 10,000 replicas each: time to elect all leaders after kill -9 of one node", "", []string{"crowded failover"}, total("%.1f s")},
	{"3 nodes, 10,000 replicas each: time to replace a lost disk", "", []string{"crowded wipe"}, total("%.0f s")},
	{"3 nodes, 10,000 replicas each: elections during that replacement", "", []string{"crowded elections"}, total("%.0f")},
}

// figureTable renders what was noted. Rows without measurements are left out; those that miss their goal are
// also returned.
func figureTable(all map[string][]float64) (table string, missed []string) {
	var b strings.Builder
	b.WriteString("| Figure | Chronik |\n|---|---|\n")
rows:
	for _, r := range figureRows {
		var v [][]float64
		for _, n := range r.names {
			if len(all[n]) == 0 {
				continue rows
			}
			v = append(v, all[n])
		}
		text, ok := r.show(v...)
		if !ok {
			missed = append(missed, fmt.Sprintf("%s: %s (goal: %s)", r.what, text, r.goal))
		}
		fmt.Fprintf(&b, "| %s | %s |\n", r.what, text)
	}
	return b.String(), missed
}

const (
	figuresBegin = "<!-- the figures: written by task figures -->\n"
	figuresEnd   = "<!-- end of the figures -->\n"
)

// notedFigures makes the table of what tests noted in CHRONIK_FIGURES_OUT, shows it, and returns the goals that were missed too.
func notedFigures(t *testing.T) (text string, missed []string) {
	t.Helper()
	f, err := os.Open(os.Getenv("CHRONIK_FIGURES_OUT"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	all := map[string][]float64{}
	for s := bufio.NewScanner(f); s.Scan(); {
		var n e2e.Noted
		if err := json.Unmarshal(s.Bytes(), &n); err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(figureRows, func(r figureRow) bool { return slices.Contains(r.names, n.Name) }) {
			t.Fatalf("%s noted %q, which no row shows", n.Test, n.Name)
		}
		all[n.Name] = append(all[n.Name], n.Value)
	}
	rows, missed := figureTable(all)
	setup := shortSetup(measuredSetup(t), e2e.ReadText(t, e2e.ManualPage("internals/benchmarks.md")))
	text = fmt.Sprintf("Measured by `task figures` with %s.\n\n%s", setup, rows)
	t.Log("\n" + text)
	return text, missed
}

// TestFigures checks that the manual has the table of figures. CHRONIK_FIGURES=write writes it from
// CHRONIK_FIGURES_OUT, and fails if a goal was missed. CHRONIK_FIGURES=show only prints it, for
// machines on which other things run.
func TestFigures(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	page := e2e.ManualPage("internals/benchmarks.md")
	b, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(b), figuresBegin)
	was, after, ok2 := strings.Cut(rest, figuresEnd)
	if !ok || !ok2 || !strings.HasPrefix(was, "Measured by") {
		t.Fatalf("benchmarks.md has no figures between %q and %q: write them with task figures", figuresBegin, figuresEnd)
	}
	switch os.Getenv("CHRONIK_FIGURES") {
	case "show":
		notedFigures(t)
	case "write":
		text, missed := notedFigures(t)
		if err := os.WriteFile(page, []byte(before+figuresBegin+text+figuresEnd+after), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, m := range missed {
			t.Errorf("a goal was missed: %s", m)
		}
	}
}

// TestFigureTable checks that a missed goal is returned, and that figures that were not measured are left out.
func TestFigureTable(t *testing.T) {
	suite.Require(t, suite.Quick)
	got, missed := figureTable(map[string][]float64{"lost": {0, 0, 1}, "duplicated": {0, 0}, "killed": {0.1, 0.2, 1.6}, "failover": {0.1, 0.2, 1.4}})
	want := `| Figure | Chronik |
|---|---|
| Records lost | 1 |
| Records duplicated, with idempotent producers | 0 |
| Write outage after kill -9 of a leader | p50 0.20 s, p99 1.60 s (3 trials) |
| The same, for Kafka's verifiable producer | p50 0.20 s, p99 1.40 s (3 trials) |
`
	if got != want {
		t.Errorf("%s", got)
	}
	if len(missed) != 2 || !strings.HasPrefix(missed[0], "Records lost: 1") || !strings.HasPrefix(missed[1], "Write outage after kill -9") {
		t.Errorf("missed: %q", missed)
	}
}

// TestJudged checks that only records in another order than they were sent count as reordered. Other records
// between them are allowed.
func TestJudged(t *testing.T) {
	suite.Require(t, suite.Quick)
	file := filepath.Join(t.TempDir(), "figures")
	t.Setenv("CHRONIK_FIGURES_OUT", file)
	e2e.Judged(t, 7, []history.Anomaly{{Name: "nonmonotonic-send"}, {Name: "int-send-skip", Allowed: true}, {Name: "lost-ack"}, {Name: "int-nonmonotonic-send"}})
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := `{"Test":"TestJudged","Name":"acked","Value":7}
{"Test":"TestJudged","Name":"lost","Value":1}
{"Test":"TestJudged","Name":"duplicated","Value":0}
{"Test":"TestJudged","Name":"reordered","Value":2}
`
	if string(got) != want {
		t.Errorf("%s", got)
	}
}

// machine says on what was measured.
func machine(t testing.TB) string {
	t.Helper()
	raw, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		t.Fatal(err)
	}
	model := "unknown"
	if m := regexp.MustCompile(`(?m)^model name\s*: (.*)$`).FindSubmatch(raw); m != nil {
		model = string(m[1])
	}
	return fmt.Sprintf("%d CPUs (%s), %s, %s", runtime.NumCPU(), model, runtime.GOOS, fileSystem(t.TempDir()))
}
