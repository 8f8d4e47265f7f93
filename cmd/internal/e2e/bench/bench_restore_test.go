//go:build e2e

package bench

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestBenchRestore measures how long a restored cluster takes until it serves, with a tiered history and with a tenth
// of it. At the full size, it replaces its lines in benchmarks.md.
func TestBenchRestore(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	const partitions, rounds = 16, 5
	b := &benchRun{benchOptions: readBenchOptions(t), t: t, tool: e2e.BenchBinary(t), dir: t.TempDir()}
	mb := b.mb
	sizes := map[string]int{"small": mb / 10, "large": mb}
	stores := map[string]*e2e.S3{}
	all := samples{}
	for name, size := range sizes {
		stores[name] = e2e.StartS3(t)
		n := fillBucket(&turnRun{run: b, t: t}, stores[name], partitions, size)
		e2e.CommandLine{T: t, Addrs: []string{n.Addr}}.Run("backup create")
		n.Damaged = true // verifying the directory is not what is measured
		n.Kill()
	}
	for round := range rounds {
		for _, name := range []string{"small", "large"} {
			figure := ownFigure(name, "serves")
			took := timeRestore(t, stores[name], fmt.Sprint("restored-", round), partitions)
			all[figure] = append(all[figure], float64(took.Milliseconds()))
		}
	}
	const method = "Five rounds, from the start of 3 empty nodes until each of 16 partitions has acknowledged a " +
		"record; the history is copied meanwhile."
	e := experiment{name: "restore", unpublished: true, method: method, lines: []benchLine{{max: 1.25,
		what: fmt.Sprintf("Restore with %d MB of tiered history until it serves, ms", mb),
		ours: ownFigure("large", "serves"), baseline: ownFigure("small", "serves"),
		baselineName: fmt.Sprintf("with %d MB", mb/10)}}}
	e.report(t, all, mb == benchMB && !t.Failed())
}

// timeRestore restores the cluster of fillBucket, and returns the time until all partitions take records.
func timeRestore(t *testing.T, s3 *e2e.S3, prefix string, partitions int32) time.Duration {
	c := e2e.NewCluster(t, 3, "--object-store", s3.URL(prefix), "--restore-from", s3.URL("tiered"))
	var records []*kgo.Record
	for p := range partitions {
		records = append(records, &kgo.Record{Topic: "history", Partition: p})
	}
	began := time.Now()
	for _, n := range c.Nodes {
		n.Env, n.Damaged = s3.Env(), true
		n.Launch(t)
		defer func() { n.Kill() }()
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, time.Minute)
	}
	cl := e2e.Client(t, c.Addrs(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(),
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	defer cl.Close()
	if err := cl.ProduceSync(e2e.Within(t), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	took := time.Since(began)
	for _, r := range records {
		if r.Offset == 0 {
			t.Fatalf("partition %d has no history", r.Partition)
		}
	}
	return took
}
