//go:build e2e

package bench

import (
	"fmt"

	"chronik/cmd/internal/e2e"
)

const keyedRecords = "client --keys 100000 --record 1024 --consumers 1"

// replicatedClientsRow compares three nodes with those of the last release, and with Apache Kafka.
func replicatedClientsRow() experiment {
	return pairedRow("replicated-clients", 3, "franz-go sends to 3 replicas. Synchronous producers send 200 bytes to 16 "+
		"partitions. Keyed records have 1 KB, go to 100 partitions, and have one consumer. CPU time is that of all "+
		"nodes, per produced record.",
		[]clientWorkload{
			{"200 synchronous producers, 500 records a second", 16, "client --sync --producers 200 --record 200", 500, 1.1},
			{"one synchronous producer, 100 records a second", 16, "client --sync --record 200", 100, 1.1},
			{"5,000 keyed records a second", 100, keyedRecords, 5000, 1.1},
		}, sideRelease, sideKafka)
}

// slowPartitionsRow has no Kafka, which falls behind with that many partitions on two CPUs.
func slowPartitionsRow() experiment {
	e := pairedRow("slow-partitions", 3, "franz-go sends keyed records of 1 KB to 3 replicas, and one consumer reads them. "+
		"CPU time is that of all nodes, per produced record.",
		[]clientWorkload{
			{"2,000 partitions, 1,000 records a second", 2000, keyedRecords, 1000, 1.1},
			{"10,000 partitions, 400 records a second", 10_000, keyedRecords, 400, 1.1},
		}, sideRelease)
	e.unpublished = true
	return e
}

// keyedRateRow finds the highest rate that a cluster takes within a bound on the latency.
func keyedRateRow() experiment {
	const maxP99, figure = 100, "highest rate with a p99 under 100 ms, per second"
	w := clientWorkload{name: "keyed records", partitions: 100, command: keyedRecords}
	turn := benchTurn{w.name, sideChronik, func(r *turnRun) {
		r.startWarm()
		r.create(benchTopic, w.partitions, nil)
		highest, misses := 0, 0
		// One miss may be a stall of the disk.
		for w.rate = 1250; misses < 2; w.rate += min(w.rate, 10_000) {
			mode, args := w.arguments(w.rate)
			var f e2e.Figures
			r.profile(fmt.Sprint(w.rate), 4, func() {
				f = r.load(mode, benchTopic, append(args, "--warm-up", "2s", "--duration", fmt.Sprintf("%ds", r.seconds(4)))...)
			})
			misses++
			if f.P99 < maxP99 && w.keptUp(f) == nil {
				highest, misses = w.rate, 0
			}
			fmt.Printf("%s, %d a second: p99 %.0f ms\n", r.side, w.rate, f.P99)
		}
		r.record(figure, float64(highest))
	}}
	return experiment{name: "keyed-rate", unpublished: true, nodes: 3, optional: true, turns: []benchTurn{turn, turn.on(sideKafka)},
		lines: []benchLine{turn.line(figure).againstKafka().atLeast(1)},
		method: "The same keyed records, with one cluster under load at a time. The rate doubles from 1,250 to 10,000, " +
			"and then rises by 10,000, until two rates in a row miss the bound. Each lasts 4 s after a warm-up of 2 s."}
}
