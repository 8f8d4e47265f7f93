package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"chronik/actors/actortest/suite"
)

// TestQuickBench is the benchmark that takes two minutes. It compares the CPU time per gigabyte with that of
// Apache Kafka in the same run, and fails below 0.8 of the ratios in testdata/bench/quick.json, all works taken
// together. The ratio of throughputs is only printed: Chronik waits for the disk and Kafka does not, so that it
// depends on the machine's disk on that day (from 0.6 to 1.8 for the same program). CHRONIK_QUICK=1 runs the test;
// CHRONIK_QUICK=record writes the file, which should only be done on an idle machine.
func TestQuickBench(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	file := filepath.Join(root(), "testdata", "bench", "quick.json")
	switch os.Getenv("CHRONIK_QUICK") {
	case "":
		t.Skip("set CHRONIK_QUICK=1 to compare with Apache Kafka, and with the record")
	case "record":
		if load := machineLoad(t); load > float64(runtime.NumCPU()) {
			t.Fatalf("no record is made on a busy machine: its load is %.1f with %d CPUs", load, runtime.NumCPU())
		}
		// On a faster machine Kafka has compiled more after the same time. The record must hold there, too.
		raw, _ := json.MarshalIndent(quickRatios(t, 3), "", "  ")
		if err := os.WriteFile(file, append(raw, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		var recorded costRatios
		raw, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(raw, &recorded)
		}
		if err != nil {
			t.Fatalf("no record: %v", err)
		}
		part := quickRatios(t, 1).of(recorded)
		t.Logf("together %.2f of the record, %v", part, recorded)
		if regressed(part) {
			t.Error("that is below 0.8: a gigabyte has become more expensive")
		}
	}
}

// costRatios has, for each work, Kafka's CPU time for a gigabyte as a multiple of ours.
type costRatios map[string]float64

// of returns the geometric mean of the ratios as a part of that of a record, since a single work varies too
// much. It is 0 if a work has no record.
func (r costRatios) of(record costRatios) float64 {
	product := 1.0
	for work, ratio := range r {
		if record[work] == 0 {
			return 0
		}
		product *= ratio / record[work]
	}
	return math.Pow(product, 1/float64(len(r)))
}

// quickRatios measures all works, after it has warmed the brokers up some times.
func quickRatios(t *testing.T, warmUps int) costRatios {
	c := &contest{t: t, rounds: 3, seconds: 2, bench: benchBinary(t)}
	ours := StartStandalone(t)
	both := []competitor{ourSide(ours), kafkaSide("kafka", StartKafka(t, "1g", deletesSoon))}
	for range warmUps {
		c.warm(both)
	}
	batches := func(kb int) func(competitor, string) full {
		return func(b competitor, topic string) full {
			return c.run("produce", b.addr, b.pids, "--topic", topic, "--batch", fmt.Sprint(kb<<10))
		}
	}
	java := func(b competitor, topic string) full {
		records, warmUp := javaRecords(1, c.seconds) // the short form
		return full{figures: javaPerf(t, b, topic, records, warmUp)}
	}
	ratios := costRatios{}
	for n, w := range []struct {
		partitions int32
		load       string
		run        func(competitor, string) full
	}{{16, "1 KB batches", batches(1)}, {16, "16 KB batches", batches(16)}, {100, "16 KB batches", batches(16)}, {6, "Java perf tool", java}} {
		o, k := c.alternate(both, fmt.Sprintf("quick-%d", n), w.partitions, w.run)
		var cost, speed []float64
		for i := range o {
			cost, speed = append(cost, k[i].CPUPerGB/o[i].CPUPerGB), append(speed, o[i].MBPerSec/k[i].MBPerSec)
		}
		work := fmt.Sprintf("%d partitions, %s", w.partitions, w.load)
		ratios[work] = math.Round(100*median(cost)) / 100
		t.Logf("%-30s %.2f times cheaper (%.2f-%.2f); %.2f times as fast (%.2f-%.2f)", work, ratios[work], least(cost), most(cost),
			median(speed), least(speed), most(speed))
	}
	if metric(t, ours, "chronik_wal_rounds_total") == 0 {
		t.Fatal("nothing was synced")
	}
	return ratios
}

// regressed reports whether a part of the record is too little.
func regressed(part float64) bool { return part < 0.8 }

func TestRegressed(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	for _, c := range []struct {
		ratio, recorded float64
		want            bool
	}{{1.5, 1.5, false}, {1.21, 1.5, false}, {1.19, 1.5, true}, {9, 0, true}} {
		if regressed(costRatios{"a": c.ratio}.of(costRatios{"a": c.recorded})) != c.want {
			t.Errorf("%v of %v: %v", c.ratio, c.recorded, !c.want)
		}
	}
}

func TestCostRatios(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	record := costRatios{"a": 2, "b": 1}
	for want, now := range map[float64]costRatios{1: {"a": 1, "b": 2}, 0.5: {"a": 2, "b": 0.25}, 0: {"a": 2, "new": 9}} {
		if got := now.of(record); got != want {
			t.Errorf("%v of %v is %v, not %v", now, record, got, want)
		}
	}
}
