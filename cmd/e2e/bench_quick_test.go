package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

// TestQuickBench is the benchmark that takes two minutes. It compares the CPU time per gigabyte with that of
// Apache Kafka in the same run, and fails if a ratio falls below 0.8 of the one in testdata/bench/quick.json.
// The ratio of throughputs is only printed: Chronik waits for the disk and Kafka does not, so that it depends
// on the machine's disk on that day (from 0.6 to 1.8 for the same program). CHRONIK_QUICK=1 runs the test;
// CHRONIK_QUICK=record writes the file, which should only be done on an idle machine.
func TestQuickBench(t *testing.T) {
	how := os.Getenv("CHRONIK_QUICK")
	if how == "" {
		t.Skip("set CHRONIK_QUICK=1 to compare with Apache Kafka, and with the record")
	}
	file := filepath.Join(root(), "testdata", "bench", "quick.json")
	if load := machineLoad(t); how == "record" && load > float64(runtime.NumCPU()) {
		t.Fatalf("no record is made on a busy machine: its load is %.1f with %d CPUs", load, runtime.NumCPU())
	}
	recorded := map[string]float64{}
	if raw, err := os.ReadFile(file); how != "record" {
		if err == nil {
			err = json.Unmarshal(raw, &recorded)
		}
		if err != nil {
			t.Fatalf("no record: %v", err)
		}
	}
	c := &contest{t: t, rounds: 3, seconds: 3, bench: benchBinary(t)}
	classpath(t)
	Binary(t)
	began := time.Now()
	ours := StartStandalone(t)
	if took := time.Since(began); took > 500*time.Millisecond {
		t.Errorf("start-up took %v", took)
	}
	if idle := rss(t, ours.Cmd.Process.Pid); idle > 64<<20 {
		t.Errorf("an idle broker takes %d MiB", idle>>20)
	}
	both := c.warm([]competitor{ourSide(ours), kafkaSide("kafka", StartKafka(t, "1g", deletesSoon))})
	ratios := map[string]float64{}
	hold := func(work string, o, k []full) {
		var cost, speed []float64
		for i := range o {
			cost, speed = append(cost, k[i].CPUPerGB/o[i].CPUPerGB), append(speed, o[i].MBPerSec/k[i].MBPerSec)
		}
		ratios[work] = median(cost)
		t.Logf("%-28s %.2f times cheaper (%.2f-%.2f), recorded %.2f; %.2f times as fast (%.2f-%.2f)", work, ratios[work], least(cost), most(cost), recorded[work],
			median(speed), least(speed), most(speed))
		if how != "record" && regressed(ratios[work], recorded[work]) {
			t.Errorf("%s: Kafka's CPU time for a gigabyte is %.2f times ours, below 0.8 of the recorded %.2f", work, ratios[work], recorded[work])
		}
	}
	for _, w := range []struct {
		partitions int32
		kb         int
	}{{16, 1}, {16, 16}, {100, 16}} {
		o, k := c.alternate(both, fmt.Sprintf("quick-%d-%d", w.partitions, w.kb), w.partitions, func(b competitor, topic string) full {
			return c.run("produce", b.addr, b.pids, "--topic", topic, "--batch", fmt.Sprint(w.kb<<10))
		})
		hold(fmt.Sprintf("%d partitions, %d KB batches", w.partitions, w.kb), o, k)
	}
	o, k := c.alternate(both, "quick-java", 6, func(b competitor, topic string) full {
		return full{figures: javaPerf(t, b, topic, 2, false)}
	})
	hold("6 partitions, Java perf tool", o, k)
	if metric(t, ours, "chronik_wal_rounds_total") == 0 {
		t.Error("nothing was synced")
	}
	if how == "record" && !t.Failed() {
		raw, _ := json.MarshalIndent(ratios, "", "  ")
		if err := os.WriteFile(file, append(raw, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// regressed: a work without a record is as bad as one that became slower.
func regressed(ratio, recorded float64) bool { return recorded == 0 || ratio < 0.8*recorded }

func TestRegressed(t *testing.T) {
	for _, c := range []struct {
		ratio, recorded float64
		want            bool
	}{{1.5, 1.5, false}, {1.21, 1.5, false}, {1.19, 1.5, true}, {9, 0, true}} {
		if regressed(c.ratio, c.recorded) != c.want {
			t.Errorf("%v of %v: %v", c.ratio, c.recorded, !c.want)
		}
	}
}
