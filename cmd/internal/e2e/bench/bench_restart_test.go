//go:build e2e

package bench

import (
	"context"
	"sync"
	"time"

	"chronik/cmd/internal/e2e"
)

const (
	figureRestartTime = "seconds"
	restartDowntime   = 5 * time.Second
)

func rollingRestartRow() experiment {
	turn := benchTurn{"rolling restart", sideChronik, rollingRestart}
	return experiment{name: "rolling-restart", nodes: 3, optional: true, turns: []benchTurn{turn},
		method: "3 nodes of 1 GiB have 1,000 partitions, to which a producer offers 10 MB/s in records of 16 KB. " +
			"Each node in turn is down for 5 s. The time includes that, and ends when all replicas are in sync.",
		lines: []benchLine{turn.line(figureRestartTime), turn.line(figureProduced)}}
}

func rollingRestart(r *turnRun) {
	cluster := e2e.NewCluster(r.t, 3, "--config", e2e.ConfigFile(r.t, "node.memory.bytes=1073741824"))
	cluster.StartAll(r.t, e2e.Binary(r.t))
	c := fillCluster(r, cluster, 1000, r.run.bytes(0.3))

	var producer sync.WaitGroup
	r.t.Cleanup(producer.Wait)
	running, stop := context.WithCancel(c.ctx)
	defer stop()
	producer.Go(func() { c.load.offer(running, r.run.bytes(0.01)) })
	began := time.Now()
	r.record(figureProduced, c.load.rateDuring(func() {
		for _, n := range cluster.Nodes {
			c.stop(n)
			<-time.After(restartDowntime)
			n.Restart(r.t)
			c.await("catching up", func() error {
				_, count := c.partitions(func(_ int32, inSync []int32) bool { return len(inSync) == len(c.nodes) })
				return c.wantAll(count)
			})
		}
	}))
	r.record(figureRestartTime, time.Since(began).Seconds())
	stop()
	producer.Wait()
	_, err := c.load.check(c.ctx, c.load.partitions, c.load.fill(0))
	c.must(err)
}
