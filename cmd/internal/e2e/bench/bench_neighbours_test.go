//go:build e2e

package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/cmd/internal/e2e"
)

const (
	lightSeconds = 4
	lightMethod  = "The light producer sends 300 batches of 1 KB a second for 4 s, in open loop, over 4 connections to " +
		"4 partitions. Output is all that the brokers write to files and sockets meanwhile. "
	// figureOutput shows whether a low latency was bought by starving the neighbour.
	figureOutput = "output MB/s"
	oldTopic     = "old"
)

// neighbour is one piece of work beside the light producer. It may end early with its context.
type neighbour func(context.Context, *turnRun) error

// lightProducer returns the p99 of a light producer, and the brokers' output, while work is repeated beside it.
func (r *turnRun) lightProducer(work neighbour) (p99, output float64) {
	written := func() (sum int64) {
		for _, pid := range r.broker.pids {
			sum += e2e.ProcField(r.t, pid, "io", `wchar: (\d+)`)
		}
		return sum
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithCancel(r.t.Context())
	defer stop()
	wg.Go(func() {
		for work != nil && ctx.Err() == nil {
			if err := work(ctx, r); err != nil && !errors.Is(err, context.Canceled) {
				r.t.Error(err)
				return
			}
		}
	})
	before, began := written(), time.Now()
	f := r.produce(benchTopic, 1<<10, lightSeconds, "--rate", "300", "--connections", "4")
	return f.P99, float64(written()-before) / 1e6 / time.Since(began).Seconds()
}

func (r *turnRun) recordBeside(work neighbour) {
	p99, output := r.lightProducer(work)
	r.record(figureP99, p99)
	r.record(figureOutput, output)
}

func neighboursRow() experiment {
	turn := func(name string, work neighbour) benchTurn {
		return benchTurn{name, sideChronik, func(r *turnRun) { r.recordBeside(work) }}
	}
	alone := turn("alone", nil)
	e := experiment{name: "neighbours",
		method: lightMethod + "Another producer sends 16 KB batches at full speed, or one of 16 MB a second, to one " +
			"partition. Uncached reads and full backups of 1 GB in 16 partitions are repeated. One node serves all turns.",
		setup: func(r *turnRun) {
			r.use(e2e.StartTiered(r.t, e2e.StartS3(r.t), noFetchCache, noDefragmentation))
			r.create(benchTopic, 4, nil)
			r.create("neighbour", 1, map[string]*string{"max.message.bytes": new(fmt.Sprint(32 << 20))})
			r.create(oldTopic, 16, nil)
			r.fill(oldTopic, 16<<10, r.run.bytes(1))
			r.awaitIdle()
		},
		turns: []benchTurn{alone,
			turn("beside a busy partition", producing("--batch", "16384")),
			turn("beside 16 MB batches", producing("--batch", fmt.Sprint(16<<20), "--rate", "1")),
			turn("beside an uncached read", readUncached),
			turn("beside a backup", func(_ context.Context, r *turnRun) error {
				return r.command("backup", "create", "--full")
			})}}
	for _, beside := range e.turns[1:] {
		e.lines = append(e.lines, beside.line(figureP99).against("alone", alone).atMost(3), beside.line(figureOutput))
	}
	return e
}

// producing returns a producer that outlasts the light one. Its records are then deleted, so that backups do not grow.
func producing(args ...string) neighbour {
	return func(ctx context.Context, r *turnRun) error {
		if _, err := r.tryLoad("produce", "neighbour",
			append(args, "--connections", "1", "--duration", fmt.Sprintf("%ds", r.seconds(lightSeconds)))...); err != nil {
			return err
		}
		<-ctx.Done()
		cl := e2e.Client(r.t, []string{r.broker.addr})
		defer cl.Close()
		var end kadm.Offsets
		end.AddOffset("neighbour", 0, -1, -1)
		deleted, err := kadm.NewClient(cl).DeleteRecords(r.t.Context(), end)
		return errors.Join(err, deleted.Error())
	}
}

func readUncached(_ context.Context, r *turnRun) error {
	if err := dropCleanPages(r.broker.dirs[0]); err != nil {
		return err
	}
	_, err := r.tryLoad("consume", oldTopic, "--once")
	return err
}

func replicaMoveRow() experiment {
	const figureAlone = "p99 ms alone"
	turn := benchTurn{"beside a replica move", sideChronik, func(r *turnRun) {
		r.start()
		r.create(benchTopic, 4, nil)
		e2e.CreateTopic(r.t, []string{r.broker.addr}, oldTopic, 3, 1, nil)
		r.fill(oldTopic, 64<<10, r.run.bytes(1))
		r.awaitIdle()
		alone, _ := r.lightProducer(nil)
		r.record(figureAlone, alone)
		r.recordBeside(moveReplicas)
	}}
	tail := turn.line(figureP99).atMost(3)
	tail.baselineName, tail.baseline = "alone", ownFigure(turn.name, figureAlone)
	return experiment{name: "replica-move", nodes: 3, turns: []benchTurn{turn},
		lines: []benchLine{tail, turn.line(figureOutput)},
		method: "The same light producer, with 3 replicas on 3 nodes that share the disk and the CPUs. Three other " +
			"partitions, of one replica and 1 GB in all, each move to the next node."}
}

// moveReplicas moves each partition of oldTopic to the next node, and waits for that.
func moveReplicas(ctx context.Context, r *turnRun) error {
	cl := e2e.Client(r.t, []string{r.broker.addr})
	defer cl.Close()
	admin := kadm.NewClient(cl)
	topics, err := admin.ListTopics(ctx, oldTopic)
	if err != nil {
		return err
	}
	var moves kadm.AlterPartitionAssignmentsReq
	for _, p := range topics[oldTopic].Partitions {
		moves.Assign(oldTopic, p.Partition, []int32{p.Replicas[0]%int32(len(r.nodes)) + 1})
	}
	begun, err := admin.AlterPartitionAssignments(ctx, moves)
	if err := errors.Join(err, begun.Error()); err != nil {
		return err
	}
	for tick := time.Tick(200 * time.Millisecond); ; {
		<-tick
		left, err := admin.ListPartitionReassignments(ctx, topics.TopicsSet())
		if err != nil || len(left[oldTopic]) == 0 {
			return err
		}
	}
}
