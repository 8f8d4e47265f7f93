package bench

import (
	"strings"

	"chronik/cmd/e2e"
)

// baselineRelease is a release that a row compares with.
type baselineRelease struct {
	e2e.Release
	name string
}

var (
	sequentialRelease = baselineRelease{e2e.ThirdRelease, "Chronik 0.3.0"}  // what sideRelease runs
	pairedRelease     = baselineRelease{e2e.FourthRelease, "Chronik 0.4.0"} // what a paired turn runs
)

var replicatedWorkloads = []clientWorkload{
	{"200 synchronous producers", 16, "client --sync --producers 200 --record 200", 0.65},
	{"one synchronous producer", 16, "client --sync --record 200", 0.65},
	{"20,000 keyed records a second", 100, "client --rate 20000 --keys 100000 --record 1024 --consumers 1", 0.65},
}

// replicatedClientsRow compares three nodes with those of an earlier release, and with Apache Kafka.
func replicatedClientsRow() experiment {
	e := experiment{name: "replicated-clients", nodes: 3, optional: true,
		method: "10 s with franz-go and 3 replicas, on 3 nodes that share the disk and the CPUs. Synchronous producers " +
			"send 200 bytes to 16 partitions. Keyed records have 1 KB, go to 100 partitions, and have one consumer. " +
			"CPU time is that of all nodes, per produced record."}
	for _, w := range replicatedWorkloads {
		turn := benchTurn{w.name, sideChronik, func(r *turnRun) {
			r.startWarm()
			f := w.run(r, w.newTopic(r), 10)
			r.record(figureCPUEach, f.CPUPerRecord)
			r.record(figureCount, f.RecordsPerSec)
			r.record(figureP50, f.P50)
		}}
		before := turn.on(sideRelease)
		line := func(figure string) benchLine { return turn.line(figure).against(sequentialRelease.name, before) }
		e.turns = append(e.turns, turn, before, turn.on(sideKafka))
		e.lines = append(e.lines, line(figureCPUEach).atMost(w.goal), turn.line(figureCPUEach).againstKafka(),
			line(figureP50).atMost(1))
		if strings.Contains(w.command, "--producers") {
			e.lines = append(e.lines, line(figureCount).atLeast(1))
		}
	}
	return e
}
