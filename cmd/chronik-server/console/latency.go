package console

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"chronik/actors/message"
)

const (
	// traceFor is how long a node samples after a request, and traceAge how long a sample counts.
	traceFor  = 15 * time.Second
	traceAge  = time.Minute
	maxTraces = 500
)

// stage is a part of a produced batch's time on its leader, in seconds.
type stage struct {
	Name string  `json:"name"`
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P99  float64 `json:"p99"`
}

var stageNames = [...]string{"queue", "write", "fsync", "quorum", "response"}

// stages has seconds in the order of stageNames.
type stages [len(stageNames)]float64

// stagesOf splits a trace into stages, counting only waits that delayed the batch. If the followers were faster than
// the leader's disk, write and fsync are 0 and the whole wait counts as quorum.
func stagesOf(t *message.ProduceTrace) stages {
	durable := cmp.Or(t.Durable, t.Appended)
	written := min(max(cmp.Or(t.Written, durable), t.Appended), durable)
	return stages{(t.Appended - t.Sent).Seconds(), (written - t.Appended).Seconds(), (durable - written).Seconds(),
		(t.Acknowledged - durable).Seconds(), (t.Answered - t.Acknowledged).Seconds()}
}

func (in *inspector) addTrace(t *message.ProduceTrace) {
	in.traces = append(in.traces, t)
	if len(in.traces) > maxTraces {
		in.traces = slices.Delete(in.traces, 0, 1)
	}
}

// sample returns the recent samples, and keeps the node sampling.
func (in *inspector) sample() (all []stages) {
	now := in.node.Env.Clock.Monotonic()
	in.node.Sampler.Enable(now + traceFor)
	for _, t := range in.traces {
		if now-t.Answered < traceAge {
			all = append(all, stagesOf(t))
		}
	}
	return all
}

type nodeLatency struct {
	Node    int32   `json:"node"`
	Samples int     `json:"samples"`
	Stages  []stage `json:"stages"`
}

type latencyView struct {
	Nodes []nodeLatency `json:"nodes"`
	partial
}

func (c *call) latency() (latencyView, error) {
	found, nodes := c.inspect("samples", c.online(), inspection{Latency: true}), []nodeLatency{}
	for _, id := range slices.Sorted(maps.Keys(found)) {
		nodes = append(nodes, nodeLatency{id, len(found[id].Latency), summarizeStages(found[id].Latency)})
	}
	return latencyView{nodes, c.partial()}, nil
}

func summarizeStages(samples []stages) []stage {
	out, n := []stage{}, len(samples)
	if n == 0 {
		return out
	}
	for i, name := range stageNames {
		values, total := make([]float64, n), 0.0
		for j, s := range samples {
			values[j], total = s[i], total+s[i]
		}
		slices.Sort(values)
		out = append(out, stage{name, total / float64(n), values[n/2], values[n*99/100]})
	}
	return out
}
