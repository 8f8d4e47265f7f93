//go:build e2e

package bench

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"chronik/actors/objectstore"
	"chronik/cmd/internal/e2e"
)

// A paired turn loads Chronik and its baseline at the same time, at a fixed rate. Both then see the same drift of the
// machine, so the ratio of their CPU times repeats within a few percent.
const (
	pairs       = 5
	pairSeconds = 5
	connectTime = 4 * time.Second
	// A pair is warm when its processes have fewer page faults a second than warmFaults each, and Kafka's compilers
	// are nearly idle. The warm-up lasts for at least leastWarmUp, and at most for mostWarmUp.
	warmFaults              = 1000
	leastWarmUp, mostWarmUp = 10 * time.Second, 2 * time.Minute

	ofChronik = " of Chronik"

	pairedMethod  = "Five pairs of 5 s each."
	ratioMethod   = "The ratio is the median of the pairs' ratios, with the lowest and highest."
	releaseMethod = "Figures without a baseline were measured beside a second Chronik cluster under the same load."
)

// lastRelease is what sideRelease runs.
var lastRelease = struct {
	e2e.Release
	name string
}{e2e.SixthRelease, "Chronik 0.6.0"}

// pair is Chronik and a baseline, each with a topic for the same workload.
type pair struct {
	workload clientWorkload
	sides    [2]*turnRun
}

// pairedTurn returns a turn of the baseline's side, which also starts and measures Chronik.
func (w clientWorkload) pairedTurn(baseline string) benchTurn {
	return benchTurn{w.name, baseline, func(r *turnRun) {
		ours := &turnRun{run: r.run, t: r.t, name: r.name, side: sideChronik, nodeCount: r.nodeCount}
		p := pair{w, [...]*turnRun{ours, r}}
		for _, side := range p.sides {
			side.startWarm()
			side.create(benchTopic, w.partitions, nil)
		}
		p.warmUp()
		p.measure(r.seconds(pairSeconds))
	}}
}

// load runs the workload on both sides, and calls meanwhile once the clients have had time to connect.
func (p pair) load(seconds int, meanwhile func()) (figures [2]e2e.Figures) {
	t := p.sides[0].t
	mode, args := p.workload.arguments(p.workload.rate)
	args = append(args, "--warm-up", connectTime.String(), "--duration", fmt.Sprintf("%ds", seconds))
	var errs [2]error
	var loads sync.WaitGroup
	defer loads.Wait() // also if meanwhile fails the test
	for i, side := range p.sides {
		loads.Go(func() { figures[i], errs[i] = side.tryLoad(mode, benchTopic, args...) })
	}
	objectstore.Goroutines{}.Sleep(t.Context(), connectTime)
	meanwhile()
	loads.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	return figures
}

// measure records the CPU time of both sides in consecutive intervals of one load, and the latency of all of it.
func (p pair) measure(seconds int) {
	r, suffixes := p.sides[1], [...]string{ofChronik, ""}
	var shares [2][]float64 // of a core
	figures := p.load(pairs*seconds+1, func() {
		p.sides[0].profile("", pairs*seconds, func() {
			for range pairs {
				before, began := p.cpuTimes(), time.Now()
				objectstore.Goroutines{}.Sleep(r.t.Context(), time.Duration(seconds)*time.Second)
				for i, after := range p.cpuTimes() {
					shares[i] = append(shares[i], float64(after-before[i])/float64(time.Since(began)))
				}
			}
		})
	})
	for i, f := range figures {
		if err := p.workload.keptUp(f); err != nil {
			r.t.Fatalf("%s: %v", p.sides[i].side, err)
		}
		for _, share := range shares[i] {
			r.record(figureCPUEach+suffixes[i], share*1e6/f.RecordsPerSec)
		}
		r.record(figureP50+suffixes[i], f.P50)
	}
}

func (p pair) cpuTimes() (sums [2]time.Duration) {
	for i, side := range p.sides {
		for _, pid := range side.broker.pids {
			used, err := cpuTime(pid)
			if err != nil {
				side.t.Fatal(err)
			}
			sums[i] += used
		}
	}
	return sums
}

// warmUp runs the workload until the heaps have their size and Kafka's code is compiled.
func (p pair) warmUp() {
	r := p.sides[0]
	r.run.niceCompilers(-15)
	defer r.run.niceCompilers(0)
	for began := time.Now(); ; {
		before, from := p.pageFaults(), time.Now()
		percent := r.run.compilerLoad(func() { p.load(r.seconds(pairSeconds), func() {}) })
		faults := float64(p.pageFaults()-before) / time.Since(from).Seconds() / float64(2*r.nodeCount)
		fmt.Printf("warm-up, %s: %.0f page faults a second; %.0f %s\n", r.name, faults, percent, figureJIT)
		warm := faults < warmFaults && percent < idlePercent && time.Since(began) >= leastWarmUp
		if warm || time.Since(began) >= mostWarmUp || r.seconds(3) < 3 { // the last is a trial run
			return
		}
	}
}

func (p pair) pageFaults() (sum int64) {
	for _, side := range p.sides {
		for _, pid := range side.broker.pids {
			sum += e2e.ProcField(side.t, pid, "stat", `\) (?:\S+ ){7}(\d+)`)
		}
	}
	return sum
}

// pairedLine returns a line with one figure of both sides of a paired turn.
func (turn benchTurn) pairedLine(figure string) benchLine {
	l := benchLine{what: turn.name + ", " + figure, baselineName: "Kafka",
		ours: sampleKey{turn.name, turn.side, figure + ofChronik}, baseline: sampleKey{turn.name, turn.side, figure}}
	if turn.side == sideRelease {
		l.baselineName = lastRelease.name
		l.oldRelease = true
	}
	l.paired = true
	return l
}

// pairedRow returns an experiment that pairs each workload with some baselines. Against the last release, it also
// compares the latency.
func pairedRow(name string, nodes int, method string, workloads []clientWorkload, baselines ...string) experiment {
	e := experiment{name: name, nodes: nodes, paired: true, once: true, optional: nodes > 1, method: method + " " + pairedMethod}
	if slices.Contains(baselines, sideKafka) {
		e.method += " " + ratioMethod
	}
	if slices.Contains(baselines, sideRelease) {
		e.method += " " + releaseMethod
	}
	for _, w := range workloads {
		for _, side := range baselines {
			turn := w.pairedTurn(side)
			e.turns = append(e.turns, turn)
			cpu := turn.pairedLine(figureCPUEach)
			if side == sideRelease {
				e.lines = append(e.lines, cpu.atMost(w.ofRelease), turn.pairedLine(figureP50).atMost(max(1, w.ofRelease)))
			} else {
				e.lines = append(e.lines, cpu.atMost(1))
			}
		}
	}
	return e
}
