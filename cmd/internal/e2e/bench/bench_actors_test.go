//go:build e2e

package bench

import (
	"fmt"
	"reflect"
	"runtime"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/google/pprof/profile"

	"chronik/actors/peerlink"
	"chronik/actors/segmentio"
	"chronik/actors/walwriter"
)

// singleActor is an actor whose work cannot spread over cores.
type singleActor struct {
	name, receive string
	instances     int // in each node
}

func functionName[T actor.Actor](receive func(T, actor.Context)) string {
	return runtime.FuncForPC(reflect.ValueOf(receive).Pointer()).Name()
}

func singleActors(nodes int) []singleActor {
	list := []singleActor{
		{"WAL writer", functionName((*walwriter.Writer).Receive), 1},
		{"segment writer", functionName((*segmentio.Writer).Receive), 1}}
	if nodes > 1 {
		list = append(list, singleActor{"one peer link", functionName((*peerlink.Link).Receive), nodes - 1})
	}
	return list
}

func (a singleActor) figure() string { return a.name + ", % of CPU" }

func singleActorsRow() experiment {
	const cores = 16 // an actor with a larger share than one of these saturates before the node does
	e := experiment{name: "single-actors", unpublished: true, method: "CPU profiles of all nodes over 3 s at full speed. A share counts " +
		"the samples within the actor's `Receive`; the log's disk actors and the goroutines of sockets run beside it."}
	for _, shape := range []struct {
		name  string
		nodes int
	}{{"1 node", 1}, {"3 nodes", 3}} {
		sizes := []int{16, 1}
		part := func(kb int) string { return fmt.Sprintf("%d KB batches, ", kb) }
		turn := benchTurn{shape.name, sideChronik, func(r *turnRun) {
			r.nodeCount = shape.nodes
			r.startWarm()
			r.create(benchTopic, 16, nil)
			for _, kb := range sizes {
				p := r.profileProducers(kb<<10, r.seconds(3))
				r.saveProfile(part(kb), p)
				all := countSamples(p, func(*profile.Function) bool { return true })
				for _, a := range singleActors(shape.nodes) {
					own := countSamples(p, func(f *profile.Function) bool { return f.Name == a.receive })
					r.record(part(kb)+a.figure(), 100*float64(own)/float64(all)/float64(a.instances))
				}
			}
		}}
		e.turns = append(e.turns, turn)
		for _, kb := range sizes {
			for _, a := range singleActors(shape.nodes) {
				e.lines = append(e.lines, turn.line(part(kb)+a.figure()).atMost(100.0/cores))
			}
		}
	}
	return e
}

func (r *turnRun) profileProducers(batch, seconds int) *profile.Profile {
	return r.profileNodes(seconds, func() {
		r.load("produce", benchTopic, "--batch", fmt.Sprint(batch), "--warm-up", "0s", "--duration", fmt.Sprint(seconds, "s"))
	})
}
