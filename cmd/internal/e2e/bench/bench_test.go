//go:build e2e

package bench

import (
	"cmp"
	"fmt"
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

// The full method, which alone writes the manual.
const (
	benchRounds = 3
	benchMB     = 1000 // the unit of all fixed amounts of data
)

// The sides that a turn can measure.
const (
	sideChronik = "chronik"
	sideKafka   = "kafka"
	sideDisk    = "disk"
	sideRelease = "release"

	sideMirrorMaker = "mirrormaker"
)

// benchOptions are the CHRONIK_BENCH_ variables, which contributing.md describes.
type benchOptions struct {
	rows, sides []string
	only        *regexp.Regexp // of the names of turns
	rounds, mb  int
	seconds     int    // 0: each row's own
	profiles    string // a directory
}

// TestBench measures the rows of benchRows that CHRONIK_BENCH_ROWS selects. Each row that is measured with the full
// method replaces its lines in benchmarks.md, from which the README's chart is drawn.
func TestBench(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	if os.Getenv("CHRONIK_BENCH_ROWS") == "" {
		t.Skip("set CHRONIK_BENCH_ROWS=all, or run task bench")
	}
	b := &benchRun{benchOptions: readBenchOptions(t), t: t, tool: e2e.BenchBinary(t), dir: t.TempDir()}
	fmt.Println(measuredSetup(t))
	fmt.Printf("load average before the run: %.1f\n", machineLoad(t))
	began, summary := time.Now(), ""
	for _, e := range benchRows() {
		if slices.Contains(b.rows, e.name) && (!e.optional || os.Getenv("CHRONIK_BENCH_ROWS") != "all") {
			summary += b.runRow(e)
		}
	}
	fmt.Printf("All results, measured in %v:\n\n%s%s\n", time.Since(began).Round(time.Second), verdictsHeader, summary)
	writeChart(t)
}

func readBenchOptions(t *testing.T) benchOptions {
	var rows []string
	for _, e := range benchRows() {
		rows = append(rows, e.name)
	}
	only, err := regexp.Compile(os.Getenv("CHRONIK_BENCH_ONLY"))
	if err != nil {
		t.Fatalf("CHRONIK_BENCH_ONLY: %v", err)
	}
	return benchOptions{
		rows:     benchList(t, "CHRONIK_BENCH_ROWS", rows),
		sides:    benchList(t, "CHRONIK_BENCH_SIDES", []string{sideChronik, sideKafka, sideDisk, sideRelease, sideMirrorMaker}),
		only:     only,
		rounds:   benchNumber(t, "CHRONIK_BENCH_ROUNDS", benchRounds),
		mb:       benchNumber(t, "CHRONIK_BENCH_MB", benchMB),
		seconds:  benchNumber(t, "CHRONIK_BENCH_SECONDS", 0),
		profiles: os.Getenv("CHRONIK_BENCH_PROFILES"),
	}
}

// benchList returns the comma-separated names in a variable. All known names are the default.
func benchList(t *testing.T, variable string, known []string) []string {
	value := cmp.Or(os.Getenv(variable), "all")
	if value == "all" {
		return known
	}
	names := strings.Split(value, ",")
	for _, name := range names {
		if !slices.Contains(known, name) {
			t.Fatalf("%s: unknown name %q; use all, or any of %s", variable, name, strings.Join(known, ","))
		}
	}
	return names
}

func benchNumber(t *testing.T, variable string, standard int) int {
	value := os.Getenv(variable)
	if value == "" {
		return standard
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 {
		t.Fatalf("%s=%s: must be a positive whole number", variable, value)
	}
	return n
}

// bytes returns the size of what has some gigabytes with the full method.
func (o benchOptions) bytes(gb float64) int64 { return int64(gb * float64(o.mb) * 1e6) }

func (o benchOptions) selects(turn benchTurn) bool {
	return slices.Contains(o.sides, turn.side) && (turn.side == sideDisk || o.only.MatchString(turn.name))
}

// fullMethod reports whether the options leave an experiment as the manual describes it.
func (o benchOptions) fullMethod(e experiment) bool {
	return o.rounds == benchRounds && o.mb == benchMB && o.seconds == 0 && o.profiles == "" &&
		!slices.ContainsFunc(e.turns, func(turn benchTurn) bool { return !o.selects(turn) })
}

// benchRun is what the experiments of one run share.
type benchRun struct {
	benchOptions
	t     *testing.T
	tool  string       // chronik-bench
	dir   string       // an empty directory on the disk that is measured
	kafka []*e2e.Kafka // kept between experiments, since warming them up takes long
}

// runRow measures and reports an experiment, and returns its verdicts. One that fails does not stop the others.
func (b *benchRun) runRow(e experiment) (verdicts string) {
	turns := slices.DeleteFunc(slices.Clone(e.turns), func(turn benchTurn) bool { return !b.selects(turn) })
	usesKafka := !e.ownKafka && slices.ContainsFunc(turns, func(turn benchTurn) bool { return turn.side == sideKafka })
	if !usesKafka || len(b.kafka) != e.nodeCount() {
		b.stopKafka()
	}
	if usesKafka && b.kafka == nil {
		b.startKafka(e.nodeCount())
	}
	measured := false
	b.t.Run(e.name, func(t *testing.T) {
		verdicts, measured = e.report(t, b.measure(t, e, turns), b.fullMethod(e)), true
	})
	if !measured {
		b.stopKafka() // it may still have the row's topics
		return tableLine(e.name, "", "", "", "", "not measured")
	}
	return verdicts
}

// measure runs turns one after the other, round by round.
func (b *benchRun) measure(t *testing.T, e experiment, turns []benchTurn) samples {
	shared := &turnRun{run: b, t: t, side: sideChronik, nodeCount: e.nodeCount()}
	if e.setup != nil && len(turns) > 0 {
		e.setup(shared)
	}
	for _, turn := range turns {
		if turn.side == sideKafka && e.nodeCount() > 1 && !e.paired && !e.ownKafka {
			b.rehearse(t, e, turn)
		}
	}
	all := samples{}
	rounds := b.rounds
	if e.once {
		rounds = 1
	}
	for round := 1; round <= rounds; round++ {
		for _, turn := range turns {
			name := fmt.Sprintf("%s, %s, round %d", turn.name, turn.side, round)
			r := &turnRun{run: b, name: e.name + ", " + name, side: turn.side, nodeCount: e.nodeCount()}
			if turn.side == sideChronik {
				r.nodes, r.broker = shared.nodes, shared.broker
			}
			settleDisk(t, b.dir)
			// A subtest ends its processes and deletes its directories. Kafka would split their names at commas.
			if !t.Run(strings.ReplaceAll(name, ",", ""), func(t *testing.T) {
				r.t = t
				percent := b.compilerLoad(func() { turn.measure(r) })
				if turn.side == sideKafka {
					r.record(figureJIT, percent)
				}
			}) {
				t.FailNow()
			}
			if r.values == nil {
				t.Skip("a turn was skipped")
			}
			var shown []string
			for _, v := range r.values {
				key := sampleKey{turn.name, turn.side, v.figure}
				all[key] = append(all[key], v.value)
				shown = append(shown, significant(v.value)+" "+v.figure)
			}
			fmt.Printf("%s: %s\n", r.name, strings.Join(shown, "; "))
		}
	}
	return all
}

// startKafka starts Apache Kafka and warms it up. Until its virtual machine has compiled the hot code, a gigabyte
// costs up to four times as much.
func (b *benchRun) startKafka(nodes int) {
	fmt.Printf("starting and warming up Apache Kafka (nodes: %d)\n", nodes)
	if nodes == 1 {
		b.kafka = []*e2e.Kafka{e2e.StartKafka(b.t, "1g", deletesSoon, "group.initial.rebalance.delay.ms=0")}
	} else {
		b.kafka = e2e.StartKafkas(b.t, nodes, "1g", deletesSoon)
	}
	if !b.t.Run("warm-up", func(t *testing.T) { warmUpKafka(&turnRun{run: b, t: t, side: sideKafka}) }) {
		b.t.FailNow()
	}
}

func (b *benchRun) stopKafka() {
	for _, k := range b.kafka {
		k.Kill()
		if err := os.RemoveAll(k.Dir); err != nil {
			b.t.Fatal(err)
		}
	}
	b.kafka = nil
}
