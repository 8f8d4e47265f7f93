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
	"chronik/cmd/e2e"
)

// The full method, which alone writes the manual.
const (
	benchRounds = 3
	benchGB     = 4 // the data of the rows that produce a fixed amount
)

// The sides that a turn can measure.
const (
	sideChronik = "chronik"
	sideKafka   = "kafka"
	sideDisk    = "disk"
	sideRelease = "0.1.0"
)

// benchOptions are the CHRONIK_BENCH_ variables, which contributing.md describes.
type benchOptions struct {
	rows, sides []string
	only        *regexp.Regexp // of the names of turns
	rounds, gb  int
	seconds     int    // 0: each row's own
	profiles    string // a directory
}

// TestBench measures the rows of benchRows that CHRONIK_BENCH_ROWS selects. Each row that is measured with the full
// method replaces its lines in performance.md.
func TestBench(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	if os.Getenv("CHRONIK_BENCH_ROWS") == "" {
		t.Skip("set CHRONIK_BENCH_ROWS=all, or run task bench")
	}
	b := &benchRun{benchOptions: readBenchOptions(t), t: t, tool: e2e.BenchBinary(t), dir: t.TempDir()}
	e2e.Binary(t)
	fmt.Printf("load average before the run: %.1f\n", machineLoad(t))
	began, summary := time.Now(), ""
	for _, e := range benchRows() {
		if slices.Contains(b.rows, e.name) {
			summary += e.report(t, b.measure(e), b.fullMethod(e))
		}
	}
	fmt.Printf("All results, measured in %v:\n\n%s%s\n", time.Since(began).Round(time.Second), verdictsHeader, summary)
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
		sides:    benchList(t, "CHRONIK_BENCH_SIDES", []string{sideChronik, sideKafka, sideDisk, sideRelease}),
		only:     only,
		rounds:   benchNumber(t, "CHRONIK_BENCH_ROUNDS", benchRounds),
		gb:       benchNumber(t, "CHRONIK_BENCH_GB", benchGB),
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

func (o benchOptions) selects(turn benchTurn) bool {
	return slices.Contains(o.sides, turn.side) && (turn.side == sideDisk || o.only.MatchString(turn.name))
}

// fullMethod reports whether the options leave an experiment as the manual describes it.
func (o benchOptions) fullMethod(e experiment) bool {
	return o.rounds == benchRounds && o.gb == benchGB && o.seconds == 0 && o.profiles == "" &&
		!slices.ContainsFunc(e.turns, func(turn benchTurn) bool { return !o.selects(turn) })
}

// benchRun is what the experiments of one run share.
type benchRun struct {
	benchOptions
	t       *testing.T
	tool    string       // chronik-bench
	dir     string       // an empty directory on the disk that is measured
	kafka   []*e2e.Kafka // kept between experiments, since warming them up takes long
	release string       // the first release's server, once it is built
}

// measure runs the selected turns of an experiment one after the other, round by round.
func (b *benchRun) measure(e experiment) samples {
	turns := slices.DeleteFunc(slices.Clone(e.turns), func(turn benchTurn) bool { return !b.selects(turn) })
	uses := func(side string) bool {
		return slices.ContainsFunc(turns, func(turn benchTurn) bool { return turn.side == side })
	}
	if !uses(sideKafka) || len(b.kafka) != e.nodeCount() {
		b.stopKafka()
	}
	if uses(sideKafka) && b.kafka == nil {
		b.startKafka(e.nodeCount())
	}
	if uses(sideRelease) && b.release == "" {
		b.release = e2e.FirstRelease.Binary(b.t)
	}
	all := samples{}
	for round := 1; round <= b.rounds; round++ {
		for _, turn := range turns {
			name := fmt.Sprintf("%s, %s, %s, round %d", e.name, turn.name, turn.side, round)
			settleDisk(b.t, b.dir)
			// A subtest ends its processes and deletes its directories.
			if !b.t.Run(name, func(t *testing.T) {
				r := &turnRun{run: b, t: t, name: name, side: turn.side, nodeCount: e.nodeCount()}
				turn.measure(r)
				var shown []string
				for _, v := range r.values {
					key := sampleKey{turn.name, turn.side, v.figure}
					all[key] = append(all[key], v.value)
					shown = append(shown, significant(v.value)+" "+v.figure)
				}
				fmt.Printf("%s: %s\n", name, strings.Join(shown, "; "))
			}) {
				b.t.FailNow()
			}
		}
	}
	return all
}

// startKafka starts Apache Kafka and warms it up. Until its virtual machine has compiled the hot code, a gigabyte
// costs up to four times as much.
func (b *benchRun) startKafka(nodes int) {
	fmt.Printf("starting and warming up Apache Kafka (nodes: %d)\n", nodes)
	if nodes == 1 {
		b.kafka = []*e2e.Kafka{e2e.StartKafka(b.t, "1g", deletesSoon)}
	} else {
		b.kafka = e2e.StartKafkas(b.t, nodes, "1g", deletesSoon)
	}
	seconds := 30
	if b.seconds > 0 {
		seconds = min(seconds, 6*b.seconds)
	}
	if !b.t.Run("warm-up", func(t *testing.T) {
		r := &turnRun{run: b, t: t, side: sideKafka}
		r.start()
		r.create("warm-up", 16, nil)
		load := func(mode string, seconds int, args ...string) {
			r.load(mode, "warm-up", append(args, "--warm-up", "0s", "--duration", fmt.Sprintf("%ds", seconds))...)
		}
		// Small requests come first: what gets compiled depends on the number of calls.
		load("consume", seconds/3)
		load("produce", seconds*nodes, "--batch", "1024")
		load("produce", seconds/6, "--batch", "16384")
		load("produce", 2, "--batch", "65536")
		load("consume", 2)
	}) {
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
