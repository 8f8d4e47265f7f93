//go:build e2e

package bench

import (
	"fmt"

	"chronik/cmd/internal/e2e"
)

func restProxyRow() experiment {
	const memory = 512 << 20
	turn := func(name string, nodes int, overHTTP bool, args ...string) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) {
			options := []string{"--rest-proxy", "--config", e2e.ConfigFile(r.t, fmt.Sprint("node.memory.bytes=", memory))}
			r.nodeCount = nodes
			if nodes > 1 {
				r.use(e2e.StartCluster(r.t, nodes, options...).Nodes...)
			} else {
				r.use(e2e.StartStandalone(r.t, options...))
			}
			r.warmUp()
			r.create(benchTopic, 16, nil)
			var url []string
			if overHTTP {
				url = []string{"--url", "http://" + r.nodes[0].MetricsAddr() + "/rest"}
			}
			f := r.timed("batches", benchTopic, 5, append(url, args...)...)
			r.recordLoad(f)
			r.record(figureCPUEach, f.CPUPerRecord)
		}}
	}
	overHTTP, client := turn("16 senders over HTTP", 1, true), turn("16 Kafka clients", 1, false)
	crowd := turn("400 senders over HTTP", 1, true, "--connections", "400")
	forwarded, clientOfThree := turn("16 senders over HTTP to one of 3 nodes", 3, true), turn("16 Kafka clients of 3 nodes", 3, false)
	return experiment{name: "rest-proxy", turns: []benchTurn{overHTTP, client, crowd, forwarded, clientOfThree},
		method: "5 s of batches of 100 JSON records of 200 bytes, to 16 partitions of a node with 512 MiB. Each sender " +
			"waits for its acknowledgement. The Kafka client is franz-go. CPU time is the broker's, per record.",
		lines: []benchLine{
			overHTTP.line(figureRate).against("Kafka clients", client).atLeast(0.5),
			overHTTP.line(figureCPUEach).against("Kafka clients", client),
			forwarded.line(figureRate).against("Kafka clients", clientOfThree),
			crowd.line(figureMemory).atMost(memory / 1_000_000)}}
}
