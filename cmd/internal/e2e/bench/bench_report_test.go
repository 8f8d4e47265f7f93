//go:build e2e

package bench

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// experiment is a set of turns that alternate, and the lines that the manual shows of them.
type experiment struct {
	name   string // in CHRONIK_BENCH_ROWS and in the markers of benchmarks.md
	method string
	nodes  int // 0 is 1
	turns  []benchTurn
	lines  []benchLine
	// either is set if one goal that is met is enough.
	either bool
	// setup, if set, runs once. The nodes that it starts serve all of Chronik's turns.
	setup func(*turnRun)
	// optional is set if the row runs only when it is named.
	optional bool
	// unpublished is set if the row is printed, but has no table in the manual.
	unpublished bool
	// once is set if the row has one round, whatever CHRONIK_BENCH_ROUNDS says.
	once bool
	// paired is set if the turns are paired turns, which warm up and repeat by themselves.
	paired bool
	// ownKafka is set if Kafka's turns start brokers of their own.
	ownKafka bool
}

func (e experiment) nodeCount() int { return max(1, e.nodes) }

// samples has the values of all rounds.
type (
	samples   map[sampleKey][]float64
	sampleKey struct{ turn, side, figure string }
)

// benchLine is a line of the results. With a baseline, the goal is about the ratio of the medians, or, if
// the samples are pairs, the median of their ratios.
type benchLine struct {
	what           string
	ours, baseline sampleKey
	plus           sampleKey // if set, it is added to the baseline, round by round
	baselineName   string
	oldRelease     bool // the baseline is an earlier release, so it is printed but not published
	paired         bool
	absolute       bool    // the goal is about Chronik's own figure, despite the baseline
	min, max       float64 // the goal; 0: none
}

const (
	verdictMet      = "met"
	verdictMissed   = "missed"
	verdictUnsteady = "unknown: unsteady baseline"
)

// steadySpread is how far the rounds of a p99's baseline may differ, as a factor. A disturbed baseline would make any
// tail look good.
const steadySpread = 2

type benchResult struct {
	benchLine
	ours, baseline []float64
	verdict        string
}

// results returns the lines of which something was measured. Those that lack a side have no verdict.
func (e experiment) results(all samples) (results []benchResult) {
	for _, l := range e.lines {
		r := benchResult{benchLine: l, ours: all[l.ours], baseline: l.baselineIn(all)}
		if r.ours == nil && r.baseline == nil {
			continue
		}
		v, ok := r.value()
		if l.absolute && r.ours != nil {
			v, ok = e2e.Median(r.ours), true
		}
		if ok && (l.min > 0 || l.max > 0) {
			r.verdict = verdictMissed
			if v >= l.min && (l.max == 0 || v <= l.max) {
				r.verdict = verdictMet
				if r.unsteady() {
					r.verdict = verdictUnsteady
				}
			}
		}
		results = append(results, r)
	}
	if e.either && slices.ContainsFunc(results, func(r benchResult) bool { return r.verdict == verdictMet }) {
		for i, r := range results {
			if r.verdict == verdictMissed {
				results[i].verdict = "missed; the other is enough"
			}
		}
	}
	return results
}

func (l benchLine) baselineIn(all samples) (sums []float64) {
	if l.plus == (sampleKey{}) {
		return all[l.baseline]
	}
	for i := range min(len(all[l.baseline]), len(all[l.plus])) {
		sums = append(sums, all[l.baseline][i]+all[l.plus][i])
	}
	return sums
}

func (r benchResult) unsteady() bool {
	return r.benchLine.ours.figure == figureP99 && r.baseline != nil &&
		slices.Max(r.baseline) > steadySpread*slices.Min(r.baseline)
}

// stalled is the value of a wait that did not end within its limit. It sorts last, and has no ratio.
const stalled = math.MaxFloat64

func (r benchResult) stalled() bool {
	return e2e.Median(r.ours) == stalled || e2e.Median(r.baseline) == stalled
}

// value returns what the goal is about.
func (r benchResult) value() (v float64, ok bool) {
	switch {
	case r.ours == nil, r.baselineName != "" && r.baseline == nil:
		return 0, false
	case r.baselineName == "":
		return e2e.Median(r.ours), true
	case r.paired:
		return e2e.Median(r.ratios()), true
	}
	return e2e.Median(r.ours) / e2e.Median(r.baseline), true
}

func (r benchResult) ratios() (ratios []float64) {
	for i, v := range r.ours {
		ratios = append(ratios, v/r.baseline[i])
	}
	return ratios
}

// cells returns the figure's name, its value, its baseline and their ratio.
func (r benchResult) cells() []string {
	var baseline, ratio string
	if r.baseline != nil {
		baseline = r.baselineName + ": " + withSpread(r.baseline)
		if r.paired {
			ratio = withSpread(r.ratios())
		} else if v, ok := r.value(); ok && e2e.Median(r.baseline) > 0 && !r.stalled() {
			ratio = fmt.Sprintf("%.2f", v)
			if v > 0 && v < 0.005 {
				ratio = fmt.Sprintf("%.3f", v)
			}
		}
	}
	return []string{r.what, withSpread(r.ours), baseline, ratio}
}

const verdictsHeader = "| Figure | Chronik | Baseline | Ratio | Goal | Result |\n|---|---|---|---|---|---|\n"

// verdictLines renders results for whoever runs the benchmark. The manual has no goals.
func verdictLines(results []benchResult) (text string) {
	for _, r := range results {
		var goal string
		if r.min > 0 {
			goal = fmt.Sprint("at least ", r.min)
		} else if r.max > 0 {
			goal = fmt.Sprint("at most ", r.max)
		}
		text += tableLine(append(r.cells(), goal, r.verdict)...)
	}
	return text
}

// withoutOldReleases removes the comparisons with earlier releases. It keeps Chronik's own figure, unless another
// line has it too.
func withoutOldReleases(results []benchResult) (kept []benchResult) {
	for _, r := range results {
		if r.oldRelease {
			sameFigure := func(other benchResult) bool { return other.what == r.what && !other.oldRelease }
			if slices.ContainsFunc(results, sameFigure) {
				continue
			}
			r.baseline = nil
		}
		kept = append(kept, r)
	}
	return kept
}

// section renders results for the manual. setup names the version and the machine.
func (e experiment) section(results []benchResult, setup string) string {
	results = withoutOldReleases(results)
	header := []string{"Figure", "Chronik"}
	if slices.ContainsFunc(results, func(r benchResult) bool { return r.baseline != nil }) {
		header = append(header, "Baseline", "Ratio")
	}
	text := tableLine(header...) + strings.Repeat("|---", len(header)) + "|\n"
	for _, r := range results {
		cells := r.cells()
		if r.unsteady() {
			cells[len(cells)-1] = "" // the ratio would be noise
		}
		text += tableLine(cells[:len(header)]...)
	}
	return text + "\n" + pageLine.ReplaceAllString("Method: "+e.method+" Measured with "+setup+".", "$1\n")
}

// pageLine matches as many words as fit into a line of the manual.
var pageLine = regexp.MustCompile(`(.{1,120})(?: |$)`)

func tableLine(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// withSpread shows the median of some rounds, and the lowest and highest.
func withSpread(v []float64) string {
	switch len(v) {
	case 0:
		return ""
	case 1:
		return significant(v[0])
	}
	return fmt.Sprintf("%s (%s-%s)", significant(e2e.Median(v)), significant(slices.Min(v)), significant(slices.Max(v)))
}

// significant shows about three digits.
func significant(v float64) string {
	if v == stalled {
		return "stalled"
	}
	return strconv.FormatFloat(v, 'f', 2-int(math.Log10(min(max(v, 1), 100))), 64)
}

// report prints the results with their verdicts, and returns those lines. With publish, it also replaces the
// experiment's section in the manual, except under -short.
func (e experiment) report(t *testing.T, all samples, publish bool) string {
	results := e.results(all)
	lines := verdictLines(results)
	fmt.Print("\n", verdictsHeader, lines, "\n")
	fmt.Printf("load average after the run: %.1f\n", machineLoad(t))
	for _, r := range results {
		if (r.verdict == verdictMissed || r.verdict == verdictUnsteady) && os.Getenv("CHRONIK_BENCH_GOALS") != "" {
			t.Errorf("%s, %s: %s", e.name, r.what, r.verdict)
		}
	}
	if publish && !e.unpublished && !testing.Short() {
		file := e2e.ManualPage("internals/benchmarks.md")
		before, _, after := cutSection(t, e2e.ReadText(t, file), e.name)
		setup := shortSetup(measuredSetup(t), before)
		if err := os.WriteFile(file, []byte(before+e.section(results, setup)+after), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return lines
}

// measuredSetup names the server's version and the machine. It asks the binary, which CHRONIK_BINARY may replace.
func measuredSetup(t *testing.T) string {
	out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), "version")
	words := strings.Fields(out)
	if err != nil || len(words) < 2 {
		t.Fatalf("chronik-server version: %q, %v", out, err)
	}
	return "Chronik " + words[1] + " on " + machine(t)
}

var usualMachine = regexp.MustCompile(`any machine other than\n(\d+ CPUs \()(.*)(\), .*)\.\n`)

// shortSetup omits the usual machine, which the page names once. A machine that differs only in its CPU model is
// named by that model.
func shortSetup(setup, page string) string {
	usual := usualMachine.FindStringSubmatch(page)
	if usual == nil {
		return setup
	}
	version, used, _ := strings.Cut(setup, " on ")
	model, sameCount := strings.CutPrefix(used, usual[1])
	model, sameSystem := strings.CutSuffix(model, usual[3])
	switch {
	case !sameCount || !sameSystem:
		return setup
	case model == usual[2]:
		return version
	}
	return version + " on " + model
}

func TestShortSetup(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	page := e2e.ReadText(t, e2e.ManualPage("internals/benchmarks.md"))
	for used, want := range map[string]string{
		"2 CPUs (AMD EPYC), linux, ext4 without a journal":   "",
		"2 CPUs (Intel Xeon), linux, ext4 without a journal": " on Intel Xeon",
		"8 CPUs (AMD EPYC), linux, ext4 without a journal":   " on 8 CPUs (AMD EPYC), linux, ext4 without a journal",
		"2 CPUs (AMD EPYC), linux, xfs":                      " on 2 CPUs (AMD EPYC), linux, xfs",
	} {
		if got := shortSetup("Chronik 1.0.0 on "+used, page); got != "Chronik 1.0.0"+want {
			t.Errorf("%s: got %q, want the version and %q", used, got, want)
		}
	}
}

// cutSection splits a page around the text between an experiment's markers.
func cutSection(t *testing.T, page, name string) (before, section, after string) {
	begin, end := "<!-- written by the benchmark "+name+" -->\n", "<!-- end of "+name+" -->\n"
	before, rest, _ := strings.Cut(page, begin)
	section, after, ok := strings.Cut(rest, end)
	if !ok {
		t.Fatalf("benchmarks.md lacks the markers %q and %q", begin, end)
	}
	return before + begin, section, end + after
}

func TestBenchResults(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	ours := sampleKey{side: sideChronik}
	kafka := sampleKey{side: sideKafka}
	absent := sampleKey{side: sideDisk}
	all := samples{ours: {300, 100, 200}, kafka: {80, 9.5, 1000}}
	e := experiment{method: "3 s.", lines: []benchLine{
		{what: "a", ours: ours, max: 200},
		{what: "b", ours: ours, baseline: kafka, baselineName: "Kafka", min: 2.6},
		{what: "c", ours: ours, baseline: absent, baselineName: "disk", min: 1},
		{what: "d", ours: absent, max: 1},
	}}
	want := `| a | 200 (100-300) |  |  | at most 200 | met |
| b | 200 (100-300) | Kafka: 80.0 (9.50-1000) | 2.50 | at least 2.6 | missed |
| c | 200 (100-300) |  |  | at least 1 |  |
`
	if got := verdictLines(e.results(all)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	want = `| Figure | Chronik | Baseline | Ratio |
|---|---|---|---|
| a | 200 (100-300) |  |  |
| b | 200 (100-300) | Kafka: 80.0 (9.50-1000) | 2.50 |
| c | 200 (100-300) |  |  |

Method: 3 s. Measured with X.
`
	if got := e.section(e.results(all), "X"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	e.either = true
	if got := e.results(all)[1].verdict; got == verdictMissed || got == verdictMet {
		t.Errorf("beside an alternative that is met, a missed goal is %q", got)
	}
}

func TestBenchCounts(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	l := benchTurn{name: "a"}.line(figureRequests).besideKafka().atMost(5)
	all := samples{l.ours: {4}, l.baseline: {0}}
	want := "| a, device reads | 4.00 | Kafka: 0.00 |  | at most 5 | met |\n"
	if got := verdictLines(experiment{lines: []benchLine{l}}.results(all)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestBenchPairs(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	l := benchTurn{name: "a", side: sideKafka}.pairedLine(figureP50).atMost(0.6)
	all := samples{l.ours: {10, 40, 30}, l.baseline: {20, 80, 40}}
	want := "| a, p50 ms | 30.0 (10.0-40.0) | Kafka: 40.0 (20.0-80.0) | 0.50 (0.50-0.75) | at most 0.6 | met |\n"
	if got := verdictLines(experiment{lines: []benchLine{l}}.results(all)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestBenchOldReleases(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	l := benchTurn{name: "a", side: sideRelease}.pairedLine(figureP50)
	e := experiment{lines: []benchLine{l}}
	results := e.results(samples{l.ours: {10}, l.baseline: {20}})
	if got := e.section(results, "X"); !strings.Contains(got, "| a, p50 ms | 10.0 |\n") {
		t.Errorf("the manual must have only Chronik's own figure:\n%s", got)
	}
	if got := verdictLines(results); !strings.Contains(got, lastRelease.name+": 20.0 | 0.50 |") {
		t.Errorf("the comparison is not printed:\n%s", got)
	}
}

func TestBenchBaselines(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	ours := ownFigure("beside", figureP99)
	baseline := ownFigure("alone", figureP99)
	disk := sampleKey{side: sideDisk}
	for _, c := range []struct {
		baseline []float64
		plus     sampleKey
		want     string
	}{
		{baseline: []float64{3, 4, 6}, want: verdictMet},
		{baseline: []float64{3, 4, 7}, want: verdictUnsteady},
		{baseline: []float64{3, 3, 7}, want: verdictMissed},
		{baseline: []float64{3, 3, 3}, plus: disk, want: verdictMet},
		{baseline: []float64{4, 4, 4}, plus: sampleKey{side: "not run"}},
	} {
		e := experiment{lines: []benchLine{{ours: ours, baseline: baseline, plus: c.plus, baselineName: "alone", max: 3}}}
		all := samples{ours: {12, 12, 12}, baseline: c.baseline, disk: {1, 1, 1}}
		if got := e.results(all)[0].verdict; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
		section := e.section(e.results(all), "X")
		if unsteady := slices.Contains(c.baseline, 7); strings.Contains(section, ") |  |\n") != unsteady {
			t.Errorf("%+v: only an unsteady baseline has no ratio:\n%s", c, section)
		}
	}
}

// notMeasured stands in the manual from the change of a row's method until its next run.
const notMeasured = "Not measured with the current method.\n"

// TestBenchPage checks that the manual has a section for each experiment, and that a run of `task bench` would change
// only its numbers, version and machine.
func TestBenchPage(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	page := e2e.ReadText(t, e2e.ManualPage("internals/benchmarks.md"))
	for _, name := range []string{"backup", "registry", "security"} {
		if before, section, after := cutSection(t, page, name); section == "" || before+section+after != page {
			t.Errorf("%s: the section is empty, or its parts are not the page", name)
		}
	}
	measured := regexp.MustCompile(`(([\d.]+|stalled)( \([\w.-]+\))?)? \||Measured\swith(?s:.*)`)
	for _, e := range benchRows() {
		if e.unpublished {
			continue
		}
		all := samples{}
		for _, l := range e.lines {
			all[l.ours] = []float64{1}
			if l.baselineName != "" {
				all[l.baseline] = []float64{1}
			}
			if l.plus != (sampleKey{}) {
				all[l.plus] = []float64{1}
			}
		}
		_, got, _ := cutSection(t, page, e.name)
		want := e.section(e.results(all), "")
		if got != notMeasured && measured.ReplaceAllString(got, "") != measured.ReplaceAllString(want, "") {
			t.Errorf("%s: the manual has\n%s\nbut a run writes\n%s", e.name, got, want)
		}
	}
}

func TestBenchFullMethod(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	e := experiment{turns: []benchTurn{{name: "1 KB", side: sideChronik}, {name: "16 KB", side: sideKafka}}}
	for name, change := range map[string]func(*benchOptions){
		"nothing":  func(*benchOptions) {},
		"rounds":   func(o *benchOptions) { o.rounds = 1 },
		"seconds":  func(o *benchOptions) { o.seconds = 5 },
		"data":     func(o *benchOptions) { o.mb = 1 },
		"sides":    func(o *benchOptions) { o.sides = o.sides[:1] },
		"turns":    func(o *benchOptions) { o.only = regexp.MustCompile("16") },
		"profiles": func(o *benchOptions) { o.profiles = "profiles" },
	} {
		o := benchOptions{sides: []string{sideChronik, sideKafka}, only: regexp.MustCompile(""),
			rounds: benchRounds, mb: benchMB}
		change(&o)
		if o.fullMethod(e) != (name == "nothing") {
			t.Errorf("with %s changed, fullMethod is %v", name, o.fullMethod(e))
		}
	}
}
