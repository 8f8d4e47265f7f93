package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	chart "github.com/go-analyze/charts/chartdraw"
	"github.com/go-analyze/charts/chartdraw/drawing"

	"chronik/actors/actortest/suite"
)

// figures is what chronik-bench prints.
type figures struct {
	BatchesPerSec float64 `json:"batches_per_s"`
	MBPerSec      float64 `json:"mb_per_s"`
	P50           float64 `json:"p50_ms"`
	P99           float64 `json:"p99_ms"`
	CPUPerGB      float64 `json:"cpu_s_per_gb"`
	PeakRSS       int64   `json:"peak_rss_bytes"`
}

func benchBinary(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "chronik-bench")
	if out, err := exec.Command("go", "build", "-o", path, "chronik/cmd/chronik-bench").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

func drive(t testing.TB, bench, addr string, pid int, args ...string) figures {
	t.Helper()
	f, err := tryDrive(t, bench, addr, pid, args...)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func tryDrive(t testing.TB, bench, addr string, pid int, args ...string) (f figures, err error) {
	t.Helper()
	out, err := Run(t, 5*time.Minute, "", bench, append([]string{"produce", "--bootstrap", addr, "--pid", fmt.Sprint(pid)}, args...)...)
	if err != nil {
		return f, fmt.Errorf("%w\n%s", err, out)
	}
	if err := json.Unmarshal([]byte(out), &f); err != nil {
		return f, fmt.Errorf("%w in %q", err, out)
	}
	return f, nil
}

func median(v []float64) float64 {
	s := slices.Clone(v)
	slices.Sort(s)
	return s[len(s)/2]
}

// fullForm is the number of rounds from which on each work has to keep the floor.
const fullForm = 5

// turnsPerRound is how often we and Kafka's defaults alternate within one round of the full form. On a shared host, single turns
// of one broker differ by up to a factor of two, and the medians of five of them gave 0.85 for a work of which fifteen gave 1.22.
// Longer turns would not do: the host's speed drifts, and more unwritten page cache could slow Kafka down.
const turnsPerRound = 3

// roundOf returns the figures of a round: the mean of its turns, so that a stall in one of them counts, and their peak of memory.
func roundOf(turns []figures) (round figures) {
	n := float64(len(turns))
	for _, f := range turns {
		round.BatchesPerSec += f.BatchesPerSec / n
		round.MBPerSec += f.MBPerSec / n
		round.P50 += f.P50 / n
		round.P99 += f.P99 / n
		round.CPUPerGB += f.CPUPerGB / n
		round.PeakRSS = max(round.PeakRSS, f.PeakRSS)
	}
	return round
}

// measured is one row of the table: a work, and the rounds of each competitor.
type measured struct {
	work   string
	rounds map[string][]figures
}

// ratio is our throughput as a part of that of Kafka's defaults.
func (m measured) ratio() float64 {
	return pick(m.rounds["chronik"], mb) / pick(m.rounds["kafka"], mb)
}

func each(f []figures, g func(figures) float64) (v []float64) {
	for _, x := range f {
		v = append(v, g(x))
	}
	return v
}

func pick(f []figures, g func(figures) float64) float64 { return median(each(f, g)) }

func mb(x figures) float64   { return x.MBPerSec }
func p50(x figures) float64  { return x.P50 }
func peak(x figures) float64 { return float64(x.PeakRSS) }

// TestBench compares us with Apache Kafka 4.3.1 in one run, alternating: with Kafka's shipped configuration (no fsync) and with
// flush.messages=1, by chronik-bench (prebuilt batches) and by the official perf tools. CHRONIK_BENCH names the number of rounds
// (off by default). The floor is CHRONIK_BENCH_FLOOR (0.95) times the throughput of Kafka's defaults, with our fsync before every
// acknowledgement: for every work, median of the rounds, when there are five or more; for the median of all works in the short
// form, whose single rounds are noise. The table and a plot go to CHRONIK_BENCH_OUT (a folder), when set. CHRONIK_BENCH_WORKS, a regular
// expression, chooses among the works.
func TestBench(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	rounds := 0
	fmt.Sscan(os.Getenv("CHRONIK_BENCH"), &rounds)
	if rounds == 0 {
		t.Skip("set CHRONIK_BENCH=5 (rounds) to compare with Apache Kafka")
	}
	floor, seconds := 0.95, 5
	fmt.Sscan(os.Getenv("CHRONIK_BENCH_FLOOR"), &floor)
	fmt.Sscan(os.Getenv("CHRONIK_BENCH_SECONDS"), &seconds)
	chosen := regexp.MustCompile(os.Getenv("CHRONIK_BENCH_WORKS"))
	bench := benchBinary(t)
	Binary(t)
	began := time.Now()
	ours := StartStandalone(t)
	started := time.Since(began)
	idle := rss(t, ours.Cmd.Process.Pid)
	t.Logf("ours: first listening %v after the start of the process, %d MiB of memory", started.Round(time.Millisecond), idle>>20)
	if started > 500*time.Millisecond && rounds >= fullForm { // the short form runs where others write to the disk
		t.Errorf("start-up took %v", started)
	}
	if idle > 64<<20 {
		t.Errorf("an idle broker takes %d MiB", idle>>20)
	}
	plain, synced := StartKafka(t, "1g", deletesSoon), StartKafka(t, "1g", deletesSoon, "log.flush.interval.messages=1")
	all := []competitor{ourSide(ours), kafkaSide("kafka", plain), kafkaSide("kafka, flush.messages=1", synced)}
	t.Logf("ours:  %s", strings.Join(ours.Cmd.Args, " "))
	t.Logf("kafka: %s", strings.Join(plain.Cmd.Args, " "))
	alternations := 1
	if rounds >= fullForm { // the short form has no time for these
		alternations = turnsPerRound
		(&contest{t: t, seconds: seconds, bench: bench}).warm(all[:2])
	}
	order := append(slices.Repeat(all[:2], alternations), all[2]) // of the turns in a round
	stolen := stealMeter(t)
	var table []measured
	var ratios []float64
	// Each turn has a topic of its own, which goes after it: what all turns together write is more than a disk may hold.
	compare := func(work string, partitions int32, run func(c competitor, topic string) figures) {
		if !chosen.MatchString(work) {
			return
		}
		m := measured{work, map[string][]figures{}}
		for i := range rounds {
			turns := map[string][]figures{}
			for turn, c := range order {
				topic := fmt.Sprintf("bench-%d-%d-%d", len(table), i, turn)
				c.create(t, topic, partitions, nil)
				turns[c.name] = append(turns[c.name], run(c, topic))
				c.remove(t, topic)
			}
			for name, f := range turns {
				m.rounds[name] = append(m.rounds[name], roundOf(f))
			}
			t.Logf("%s, round %d of %d, MB/s by turn: ours %.1f, kafka %.1f", work, i+1, rounds, each(turns["chronik"], mb), each(turns["kafka"], mb))
		}
		table = append(table, m)
		line := fmt.Sprintf("%-34s", work)
		for _, c := range all {
			f := m.rounds[c.name]
			line += fmt.Sprintf(" | %s %.1f MB/s p50 %.1f p99 %.1f ms %.1f CPU-s/GB %d MiB", c.name, pick(f, mb), pick(f, p50),
				pick(f, func(x figures) float64 { return x.P99 }), pick(f, func(x figures) float64 { return x.CPUPerGB }), int64(pick(f, peak))>>20)
		}
		ratio := m.ratio()
		t.Logf("%s | ratio %.2f", line, ratio)
		ratios = append(ratios, ratio)
		if rounds >= fullForm && ratio < floor {
			t.Errorf("%s: %.2f of Kafka's throughput is below the floor of %.2f", work, ratio, floor)
		}
	}
	for _, parts := range []int32{1, 6, 100} {
		for _, size := range []int{1024, 16384} {
			compare(fmt.Sprintf("%d partitions, batches of %d", parts, size), parts, func(c competitor, topic string) figures {
				return drive(t, bench, c.addr, c.pids[0], "--topic", topic, "--batch", fmt.Sprint(size), "--duration", fmt.Sprintf("%ds", seconds))
			})
		}
		compare(fmt.Sprintf("%d partitions, Java perf tool", parts), parts, func(c competitor, topic string) figures {
			records, warmUp := javaRecords(rounds, seconds)
			if c.addr == synced.Addr { // it takes ten times as long, and is the limit before the tool is warm
				records, warmUp = min(records, 60_000), min(warmUp, 60_000)
			}
			return javaPerf(t, c, topic, records, warmUp)
		})
	}
	t.Logf("median of all works: %.2f of Kafka's throughput", median(ratios))
	if median(ratios) < floor {
		t.Errorf("the median of all works, %.2f of Kafka's throughput, is below the floor of %.2f", median(ratios), floor)
	}
	syncs := metric(t, ours, "chronik_wal_rounds_total")
	t.Logf("our log was written and synced %d times", syncs)
	report(t, table, all, []fact{
		{"turns in a round, of ours and of Kafka's defaults each; the round is their mean", fmt.Sprint(alternations)},
		{"from the start of our process until it listens", fmt.Sprintf("%d ms", started.Milliseconds())},
		{"our memory, idle", fmt.Sprintf("%d MiB", idle>>20)},
		{"CPU time that the host of this virtual machine gave to others", fmt.Sprintf("%.1f %%", stolen())},
		{"what the disk makes durable, which gets each of our batches twice", fmt.Sprintf("%.0f MB/s", diskLimit(t))},
		{"how often all of these works had our log written and synced", fmt.Sprint(syncs)},
	})
}

// stealMeter returns a function that tells how many percent of the CPUs' time since this call were stolen by a hypervisor. It
// changes no verdict; it tells the reader how calm the machine was.
func stealMeter(t testing.TB) func() float64 {
	read := func() (stolen, all float64) {
		stat, err := os.ReadFile("/proc/stat")
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range strings.Fields(string(stat))[1:9] { // the last of them is steal
			stolen, _ = strconv.ParseFloat(field, 64)
			all += stolen
		}
		return stolen, all
	}
	stolenBefore, allBefore := read()
	return func() float64 {
		stolen, all := read()
		return 100 * (stolen - stolenBefore) / (all - allBefore)
	}
}

var perfLine = regexp.MustCompile(`records sent, ([\d.]+) records/sec \(([\d.]+) MB/sec\), ([\d.]+) ms avg latency.*?(\d+) ms 50th, .*?(\d+) ms 99th`)

// javaRecords returns how many records of the perf tool are measured in rounds of some seconds, and how many it sends before them
// (KIP-1052). The full form waits until the tool's virtual machine has compiled it. On two CPUs the compiler takes a third of both for
// the first 450,000 records with one partition, and for 1,100,000 with 100, whichever broker gets them.
func javaRecords(rounds, seconds int) (records, warmUp int) {
	if rounds >= fullForm {
		return 120_000 * seconds, 1_200_000
	}
	return 40_000 * seconds, 0
}

// javaPerf runs kafka-producer-perf-test: records of 1 KB, acks=all, as fast as it goes. Its virtual machine has the options of the
// tool's own shell script, and not the small one of the other tests.
func javaPerf(t testing.TB, c competitor, topic string, measured, warmUp int) figures {
	t.Helper()
	before, records := cpu(t, c.pids[0]), warmUp+measured
	line := append(append([]string{"-Xmx512M"}, scriptJVM...), "-cp", classpath(t), tools["kafka-producer-perf-test"],
		"--topic", topic, "--num-records", fmt.Sprint(records), "--warmup-records", fmt.Sprint(warmUp), "--record-size", "1024", "--throughput", "-1",
		"--bootstrap-server", c.addr, "--command-property", "acks=all")
	out, err := Run(t, 5*time.Minute, "", "java", line...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	all := perfLine.FindAllStringSubmatch(out, -1)
	if len(all) == 0 {
		t.Fatalf("no result in\n%s", out)
	}
	m := all[len(all)-1]
	number := func(s string) float64 { v, _ := strconv.ParseFloat(s, 64); return v }
	f := figures{MBPerSec: number(m[2]) * 1.048576, P50: number(m[4]), P99: number(m[5]), PeakRSS: procField(t, c.pids[0], "status", `VmHWM:\s+(\d+) kB`) << 10}
	f.CPUPerGB = float64(cpu(t, c.pids[0])-before) / 100 / (float64(records) * 1024 / 1e9)
	return f
}

// fact is one figure of the whole run, of ours alone.
type fact struct{ what, value string }

// report writes the tables and the plot.
func report(t testing.TB, table []measured, all []competitor, facts []fact) {
	dir := os.Getenv("CHRONIK_BENCH_OUT")
	if dir == "" {
		return
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	var md strings.Builder
	fmt.Fprintf(&md, "One run of `task bench` on %d CPUs: medians of %d rounds, 1 node, acks=all. The ratio is our throughput, with a sync before each\nacknowledgement, to that of Kafka's defaults, without.\n\n", runtime.NumCPU(), len(table[0].rounds[all[0].name]))
	md.WriteString("| Work | ratio |")
	for _, c := range all {
		fmt.Fprintf(&md, " %s MB/s | p99 ms | CPU-s/GB |", c.name)
	}
	md.WriteString("\n|---|---|" + strings.Repeat("---|", 3*len(all)) + "\n")
	chartOf := chart.BarChart{Title: "MB/s", Height: 480, Width: 1800, BarWidth: 28, Background: chart.Style{Padding: chart.Box{Top: 40, Bottom: 120}},
		XAxis: chart.Style{TextRotationDegrees: 75, FontStyle: chart.FontStyle{FontSize: 7}}}
	colors := []string{"2a6fdb", "c9c9c9", "8a8a8a"}
	for _, m := range table {
		fmt.Fprintf(&md, "| %s | %.2f |", m.work, m.ratio())
		for i, c := range all {
			f := m.rounds[c.name]
			fmt.Fprintf(&md, " %.1f | %.1f | %.1f |", pick(f, mb), pick(f, func(x figures) float64 { return x.P99 }), pick(f, func(x figures) float64 { return x.CPUPerGB }))
			color := drawing.ColorFromHex(colors[i])
			chartOf.Bars = append(chartOf.Bars, chart.Value{Value: pick(f, mb), Label: m.work + ": " + c.name, Style: chart.Style{FillColor: color, StrokeColor: color}})
		}
		md.WriteString("\n")
	}
	md.WriteString("\n![MB/s](plot.svg)\n\n" + restOf(table, all, facts))
	if err := os.WriteFile(filepath.Join(dir, "README.md"), []byte(md.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(filepath.Join(dir, "plot.svg"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := chartOf.Render(chart.SVG, f); err != nil {
		t.Fatal(err)
	}
}

// restOf is what the first table has no room for: the median latency and the memory of each work, and figures of the whole run.
func restOf(table []measured, all []competitor, facts []fact) string {
	var md strings.Builder
	md.WriteString("| Work |")
	for _, c := range all {
		fmt.Fprintf(&md, " %s p50 ms | peak MiB |", c.name)
	}
	md.WriteString("\n|---|" + strings.Repeat("---|", 2*len(all)) + "\n")
	for _, m := range table {
		fmt.Fprintf(&md, "| %s |", m.work)
		for _, c := range all {
			f := m.rounds[c.name]
			fmt.Fprintf(&md, " %.1f | %d |", pick(f, p50), int64(pick(f, peak))>>20)
		}
		md.WriteString("\n")
	}
	md.WriteString("\nMemory is the most that the process had until then.\n\n| Of the whole run | |\n|---|---|\n")
	for _, f := range facts {
		fmt.Fprintf(&md, "| %s | %s |\n", f.what, f.value)
	}
	return md.String()
}

func TestRoundOf(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	got := roundOf([]figures{{3, 30, 3, 6, 9, 70}, {3, 30, 3, 6, 9, 90}, {0, 0, 6, 300, 12, 80}})
	if want := (figures{2, 20, 4, 104, 10, 90}); got != want {
		t.Errorf("two good turns and one that stalled make %+v, want %+v", got, want)
	}
}

// TestReport checks that each work has a row in both tables, and that the figures of the whole run are there.
func TestReport(t *testing.T) {
	suite.Require(t, suite.Quick)
	dir := t.TempDir()
	t.Setenv("CHRONIK_BENCH_OUT", dir)
	one := map[string][]figures{"chronik": {{MBPerSec: 30, P50: 1.5, P99: 9, CPUPerGB: 2, PeakRSS: 70 << 20}}, "kafka": {{MBPerSec: 20, P50: 2.5, P99: 8, CPUPerGB: 6, PeakRSS: 900 << 20}}}
	report(t, []measured{{"a work", one}}, []competitor{{name: "chronik"}, {name: "kafka"}}, []fact{{"syncs", "17"}})
	md, err := os.ReadFile(filepath.Join(dir, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"| a work | 1.50 | 30.0 | 9.0 | 2.0 | 20.0 | 8.0 | 6.0 |", "| a work | 1.5 | 70 | 2.5 | 900 |", "| syncs | 17 |"} {
		if !strings.Contains(string(md), want+"\n") {
			t.Errorf("%q is not in\n%s", want, md)
		}
	}
}
