package bench

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"chronik/cmd/e2e"
)

// A paired turn loads Chronik and the last release at the same time, at a fixed rate. Both then see the same drift of
// the machine, so the ratio of their CPU times repeats within a few percent.
const (
	pairedRounds = 5
	// pairedWarmUp lets the heaps reach their size. Until then, page faults add to the CPU time.
	pairedWarmUp = "15s"

	figurePairRatio = "CPU ratio within a pair"
	ofRelease       = " of the release"
)

func (w clientWorkload) pairedTurn(seconds int) benchTurn {
	return benchTurn{w.name, sideChronik, func(r *turnRun) {
		release := &turnRun{run: r.run, t: r.t, side: sideRelease, nodeCount: r.nodeCount}
		r.start()
		release.startRelease(pairedRelease)
		sides := [...]*turnRun{r, release}
		for _, side := range sides {
			side.create(benchTopic, w.partitions, nil)
		}
		words := strings.Fields(fmt.Sprintf("%s --warm-up %s --duration %ds", w.command, pairedWarmUp, r.seconds(seconds)))
		var figures [len(sides)]e2e.Figures
		var errs [len(sides)]error
		var loads sync.WaitGroup
		for i, side := range sides {
			loads.Go(func() { figures[i], errs[i] = side.tryLoad(words[0], benchTopic, words[1:]...) })
		}
		loads.Wait()
		for i, suffix := range [...]string{"", ofRelease} {
			if err := errors.Join(errs[i], w.checkConsumers(figures[i])); err != nil {
				r.t.Fatal(err)
			}
			r.record(figureCPUEach+suffix, figures[i].CPUPerRecord)
			r.record(figureP50+suffix, figures[i].P50)
		}
		r.record(figurePairRatio, figures[0].CPUPerRecord/figures[1].CPUPerRecord)
	}}
}

// pairedLine returns a line with one figure of both sides of a paired turn.
func (turn benchTurn) pairedLine(figure string) benchLine {
	l := turn.line(figure)
	l.baselineName, l.baseline = pairedRelease.name, ownFigure(turn.name, figure+ofRelease)
	return l
}

func slowPartitionsRow() experiment {
	e := experiment{name: "slow-partitions", nodes: 3, rounds: pairedRounds, optional: true,
		method: "Five pairs of new clusters, each of 3 nodes. The two clusters of a pair run at the same time, and share the " +
			"disk and the CPUs. franz-go sends keyed records of 1 KB to 3 replicas, and one consumer reads them, for 10 s " +
			"after a warm-up of 15 s. CPU time is that of a cluster's nodes, per produced record."}
	for _, w := range []clientWorkload{
		{"2,000 partitions, 1,000 records a second", 2000, "client --rate 1000 --keys 100000 --record 1024 --consumers 1", 0.7},
		{"10,000 partitions, 400 records a second", 10_000, "client --rate 400 --keys 100000 --record 1024 --consumers 1", 0.7},
	} {
		turn := w.pairedTurn(10)
		e.turns = append(e.turns, turn)
		e.lines = append(e.lines, turn.pairedLine(figureCPUEach), turn.line(figurePairRatio).atMost(w.goal),
			turn.pairedLine(figureP50).atMost(1))
	}
	return e
}
