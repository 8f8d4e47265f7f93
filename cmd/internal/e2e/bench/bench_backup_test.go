//go:build e2e

package bench

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

const (
	backupPartitions = 10_000
	backupTopics     = 10
	backupBusy       = 10 // partitions that change between two points
)

// TestBenchBackup measures restore points of many idle partitions. At the full size, it replaces its lines in
// benchmarks.md.
func TestBenchBackup(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	partitions := benchNumber(t, "CHRONIK_BENCH_PARTITIONS", backupPartitions)
	s3 := e2e.StartS3(t).Proxy(t)
	c := e2e.NewCluster(t, 3, "--object-store", s3.URL("backup"), "--config",
		e2e.ConfigFile(t, "auto.leader.rebalance.enable=false", "backup.max.hold.ms=30000"))
	for _, n := range c.Nodes {
		n.Env, n.Damaged = s3.Env(), true // verifying the directories is not what is measured
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, "object store available", time.Minute)
	}
	cl := e2e.Client(t, c.Addrs(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	write := func(topics, each int) {
		var records []*kgo.Record
		for i := range topics * each {
			records = append(records,
				&kgo.Record{Topic: fmt.Sprint("idle-", i/each), Partition: int32(i % each), Value: make([]byte, 1000)})
		}
		if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		e2e.Resting(t, c.Nodes...)
	}
	for i := range backupTopics {
		e2e.CreateTopic(t, c.Addrs(), fmt.Sprint("idle-", i), int32(partitions/backupTopics), 3, nil)
	}
	committer := e2e.Client(t, c.Addrs(), kgo.TransactionalID("bench"), kgo.DefaultProduceTopic("idle-0"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	commitUntil(t, committer, func() {})
	write(backupTopics, partitions/backupTopics)

	all := samples{}
	take := func(turn string) {
		record := func(figure string, v float64) { all[ownFigure(turn, figure)] = append(all[ownFigure(turn, figure)], v) }
		longest := commitUntil(t, committer, func() {
			requests, began := s3.Requests.Load(), time.Now()
			task, err := admin.New(cl).Backups.Run(t.Context(), message.BackupRequest{Op: message.BackupCreate})
			if err != nil {
				t.Error(err)
				return
			}
			record("seconds", time.Since(began).Seconds())
			record("requests", float64(s3.Requests.Load()-requests))
			record("uploaded", float64(task.Points[0].UploadedBytes)/1e3)
			record("pause", float64(task.Points[0].PauseMillis))
		})
		record("transaction", float64(longest.Milliseconds()))
	}
	take("first")
	for range 3 {
		write(1, backupBusy)
		take("next")
	}
	line := func(what, turn, figure string, most float64) benchLine {
		return benchLine{what: what, ours: ownFigure(turn, figure), max: most}
	}
	const method = "3 nodes on one machine; 10,000 partitions with 3 replicas and 1 KB each, of which 10 change " +
		"between points; one client commits transactions all the time."
	e := experiment{name: "backup", method: method, lines: []benchLine{
		line("First point: KB of records uploaded", "first", "uploaded", 0),
		line("First point: requests", "first", "requests", 100),
		line("Later points: KB of records uploaded", "next", "uploaded", 0),
		line("Later points: requests", "next", "requests", 100),
		line("Later points: seconds", "next", "seconds", 0),
		line("Later points: commits and aborts delayed, ms", "next", "pause", 500),
		line("Later points: longest transaction of a client, ms", "next", "transaction", 500),
	}}
	e.report(t, all, partitions == backupPartitions && !t.Failed())
}

// commitUntil commits transactions of one record until work returns, and returns the time of the longest.
func commitUntil(t *testing.T, cl *kgo.Client, work func()) (longest time.Duration) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		defer stop()
		work()
	})
	for {
		began, err := time.Now(), cl.BeginTransaction()
		if err == nil {
			err = cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr()
		}
		if err == nil {
			err = cl.EndTransaction(t.Context(), kgo.TryCommit)
		}
		if err != nil {
			t.Fatal(err)
		}
		longest = max(longest, time.Since(began))
		if ctx.Err() != nil {
			return longest
		}
	}
}
