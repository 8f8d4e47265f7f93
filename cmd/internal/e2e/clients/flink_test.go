//go:build e2e

package clients

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

const flinkSubtasks = 4

// TestFlink copies a topic exactly once, while the job fails before and after a checkpoint, and a node is killed.
func TestFlink(t *testing.T) {
	suite.Require(t, suite.Extended)
	classpath := compileFlinkJob(t)
	for _, naming := range []string{"INCREMENTING", "POOLING"} {
		t.Run(naming, func(t *testing.T) {
			c := e2e.StartCluster(t, 3)
			e2e.CreateTopic(t, c.Addrs(), "in", flinkSubtasks, 3, nil)
			e2e.CreateTopic(t, c.Addrs(), "out", 1, 3, nil) // so that a duplicate precedes the next round
			job := e2e.Start(t, "flink", t.TempDir(), nil, "java", "-Xmx768m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
				"-Djava.io.tmpdir="+t.TempDir(), "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
				"-cp", classpath, "Copy", c.Bootstrap(), naming)
			cl := e2e.Client(t, c.Addrs(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
				kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			defer cl.Close()

			copyThroughFlink(t, cl, "first")
			for _, failure := range []string{"fail-checkpoint", "fail-commit"} {
				copyThroughFlink(t, cl, failure)
				job.WaitLine(t, `restored checkpoint \d+ after `+failure, time.Minute)
			}
			c.Nodes[0].Kill()
			copyThroughFlink(t, cl, "two-nodes")
			c.Nodes[0].Restart(t)
			copyThroughFlink(t, cl, "last")
			awaitAbortedCopy(t, c)
		})
	}
}

// compileFlinkJob returns the job's class path.
func compileFlinkJob(t *testing.T) string {
	t.Helper()
	e2e.Needs(t, "java", "javac")
	dir, classes := filepath.Join(e2e.Root(), "testdata", "flink"), t.TempDir()
	jars := filepath.Join(dir, "target", "dependency")
	if _, err := os.Stat(jars); err != nil {
		e2e.Unavailable(t, "Flink is not installed: mvn -f testdata/flink/pom.xml dependency:copy-dependencies")
	}
	out, err := e2e.Run(t, 2*time.Minute, "", "javac", "-proc:none", "-d", classes, "-cp", jars+"/*", filepath.Join(dir, "Copy.java"))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return jars + "/*" + string(os.PathListSeparator) + classes
}

// copyThroughFlink writes a round of records, and expects each in the output once, in the order of its partition. The value
// of the middle record is the round's name.
func copyThroughFlink(t *testing.T, cl *kgo.Client, round string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	records, missing := make([]*kgo.Record, 4000), map[string]*kgo.Record{}
	for i := range records {
		value := fmt.Sprint(round, " ", i)
		if i == len(records)/2 {
			value = round
		}
		records[i] = &kgo.Record{Topic: "in", Partition: int32(i % flinkSubtasks), Value: []byte(value)}
		missing[value] = records[i]
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	var last [flinkSubtasks]int64
	for len(missing) > 0 {
		for _, r := range cl.PollFetches(ctx).Records() {
			original := missing[string(r.Value)]
			if original == nil || original.Offset < last[original.Partition] {
				t.Fatalf("%s: %q at offset %d is a duplicate or out of order", round, r.Value, r.Offset)
			}
			last[original.Partition] = original.Offset
			delete(missing, string(r.Value))
		}
		if ctx.Err() != nil {
			t.Fatalf("%s: %d records are missing", round, len(missing))
		}
	}
}

// awaitAbortedCopy proves that the failed checkpoint has left records for read_committed to hide.
func awaitAbortedCopy(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	cl, ctx := e2e.Client(t, c.Addrs(), kgo.ConsumeTopics("out")), e2e.Within(t)
	defer cl.Close()
	for copies := 0; copies < 2; {
		for _, r := range cl.PollFetches(ctx).Records() {
			if string(r.Value) == "fail-checkpoint" {
				copies++
			}
		}
		if ctx.Err() != nil {
			t.Fatal("the output has no aborted record")
		}
	}
}
