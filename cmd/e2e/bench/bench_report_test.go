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

	"chronik/actors/actortest/suite"
	"chronik/cmd/e2e"
)

// experiment is a set of turns that alternate, and the lines that the manual shows of them.
type experiment struct {
	rows   []string
	method string
	nodes  int // 0 is 1
	turns  []benchTurn
	lines  []benchLine
	// either is set if one goal that is met is enough.
	either bool
}

func (e experiment) nodeCount() int { return max(1, e.nodes) }

// samples has the values of all rounds.
type (
	samples   map[sampleKey][]float64
	sampleKey struct{ turn, side, figure string }
)

// benchLine is a line of the results. With a baseline, the goal is about the ratio of the medians.
type benchLine struct {
	row, what      string
	ours, baseline sampleKey
	baselineName   string
	min, max       float64 // the goal; 0: none
}

const (
	verdictMet    = "met"
	verdictMissed = "missed"
)

type benchResult struct {
	benchLine
	ours, baseline []float64
	verdict        string
}

// results returns the lines of which something was measured. Those that lack a side have no verdict.
func (e experiment) results(all samples) (results []benchResult) {
	for _, l := range e.lines {
		r := benchResult{benchLine: l, ours: all[l.ours], baseline: all[l.baseline]}
		if r.ours == nil && r.baseline == nil {
			continue
		}
		if v, ok := r.value(); ok && (l.min > 0 || l.max > 0) {
			r.verdict = verdictMissed
			if v >= l.min && (l.max == 0 || v <= l.max) {
				r.verdict = verdictMet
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

// value returns what the goal is about.
func (r benchResult) value() (v float64, ok bool) {
	switch {
	case r.ours == nil, r.baselineName != "" && r.baseline == nil:
		return 0, false
	case r.baselineName == "":
		return e2e.Median(r.ours), true
	}
	return e2e.Median(r.ours) / e2e.Median(r.baseline), true
}

const (
	resultsHeader = "| Row | Figure | Chronik | Baseline | Ratio | Goal | Result |\n|---|---|---|---|---|---|---|\n"
	methodsHeader = "| Row | Method | Measured on |\n|---|---|---|\n"
)

func resultLines(results []benchResult) (text string) {
	for _, r := range results {
		var baseline, ratio, goal string
		if r.baseline != nil {
			baseline = r.baselineName + ": " + withSpread(r.baseline)
			if v, ok := r.value(); ok {
				ratio = fmt.Sprintf("%.2f", v)
			}
		}
		if r.min > 0 {
			goal = fmt.Sprint("at least ", r.min)
		} else if r.max > 0 {
			goal = fmt.Sprint("at most ", r.max)
		}
		text += tableLine(r.row, r.what, withSpread(r.ours), baseline, ratio, goal, r.verdict)
	}
	return text
}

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
	return strconv.FormatFloat(v, 'f', 2-int(math.Log10(min(max(v, 1), 100))), 64)
}

// writeBenchPage replaces the lines of an experiment in the manual's tables.
func writeBenchPage(t *testing.T, e experiment, results string) {
	file := e2e.ManualPage("performance.md")
	page, err := replaceRows(e2e.ReadText(t, file), "results", resultsHeader, results)
	if err == nil {
		method := tableLine(strings.Join(e.rows, ", "), e.method, machine(t))
		page, err = replaceRows(page, "methods", methodsHeader, method)
	}
	if err == nil {
		err = os.WriteFile(file, []byte(page), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// replaceRows puts lines into a marked table of a page, in place of those with the same first cell.
func replaceRows(page, table, header, lines string) (string, error) {
	begin := fmt.Sprintf("<!-- the %s: written by task bench -->\n", table)
	end := fmt.Sprintf("<!-- end of the %s -->\n", table)
	before, rest, _ := strings.Cut(page, begin)
	old, after, ok := strings.Cut(rest, end)
	if !ok {
		return "", fmt.Errorf("performance.md lacks the markers %q and %q", begin, end)
	}
	rowOf := func(line string) string {
		row, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), " |")
		return row
	}
	fresh := slices.Collect(strings.Lines(lines))
	all := slices.DeleteFunc(slices.Collect(strings.Lines(strings.TrimPrefix(old, header))), func(line string) bool {
		return slices.ContainsFunc(fresh, func(f string) bool { return rowOf(f) == rowOf(line) })
	})
	all = append(all, fresh...)
	slices.SortStableFunc(all, func(a, b string) int { return strings.Compare(rowOf(a), rowOf(b)) })
	return before + begin + header + strings.Join(all, "") + end + after, nil
}

func TestBenchResults(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	ours, kafka, absent := sampleKey{side: sideChronik}, sampleKey{side: sideKafka}, sampleKey{side: sideDisk}
	all := samples{ours: {300, 100, 200}, kafka: {80, 9.5, 1000}}
	e := experiment{lines: []benchLine{
		{row: "1", what: "a", ours: ours, max: 200},
		{row: "1", what: "b", ours: ours, baseline: kafka, baselineName: "Kafka", min: 2.6},
		{row: "1", what: "c", ours: ours, baseline: absent, baselineName: "disk", min: 1},
		{row: "1", what: "d", ours: absent, max: 1},
	}}
	want := `| 1 | a | 200 (100-300) |  |  | at most 200 | met |
| 1 | b | 200 (100-300) | Kafka: 80.0 (9.50-1000) | 2.50 | at least 2.6 | missed |
| 1 | c | 200 (100-300) |  |  | at least 1 |  |
`
	if got := resultLines(e.results(all)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	e.either = true
	if got := e.results(all)[1].verdict; got == verdictMissed || got == verdictMet {
		t.Errorf("beside an alternative that is met, a missed goal is %q", got)
	}
}

// TestBenchPage checks that the manual has both tables, and that a run replaces only its own rows.
func TestBenchPage(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	for table, header := range map[string]string{"results": resultsHeader, "methods": methodsHeader} {
		page := e2e.ReadText(t, e2e.ManualPage("performance.md"))
		for _, lines := range []string{"| y | old |\n| y | older |\n| z | kept |\n", "| y | new |\n| x | first |\n"} {
			var err error
			if page, err = replaceRows(page, table, header, lines); err != nil {
				t.Fatal(err)
			}
		}
		want := "| x | first |\n| y | new |\n| z | kept |\n<!-- end of the " + table
		if !strings.Contains(page, want) || strings.Count(page, header) != 1 {
			t.Errorf("%s: no %q in\n%s", table, want, page)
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
		"data":     func(o *benchOptions) { o.gb = 1 },
		"sides":    func(o *benchOptions) { o.sides = o.sides[:1] },
		"turns":    func(o *benchOptions) { o.only = regexp.MustCompile("16") },
		"profiles": func(o *benchOptions) { o.profiles = "profiles" },
	} {
		o := benchOptions{sides: []string{sideChronik, sideKafka}, only: regexp.MustCompile(""),
			rounds: benchRounds, gb: benchGB}
		if change(&o); o.fullMethod(e) != (name == "nothing") {
			t.Errorf("with %s changed, fullMethod is %v", name, o.fullMethod(e))
		}
	}
}
