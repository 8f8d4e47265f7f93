//go:build e2e

package release

import (
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/objectstore/backend"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/kafka"
)

const longestDelay = 366 * 24 * time.Hour

// featureCluster has three nodes and a bucket in one directory. Only node 3 keeps records for ever, so the topic
// "agreed" loses its records unless the other nodes know that node's settings.
type featureCluster struct {
	*e2e.Cluster
	t                   *testing.T
	dir, store, program string
}

func newFeatureCluster(t *testing.T, program string) *featureCluster {
	// 0.4.0 registered the second setting in a form that it could not read.
	file := e2e.ConfigFile(t, "log.retention.check.interval.ms=100", "offsets.retention.minutes=43200")
	c := &featureCluster{Cluster: e2e.NewCluster(t, 3, "--config", file), t: t, program: program}
	c.dir = filepath.Dir(c.Nodes[0].Dir)
	c.store = "file://" + filepath.Join(c.dir, "bucket")
	for i, retention := range []string{"1", "1", "-1"} {
		c.Nodes[i].Program = program
		c.Nodes[i].Env = []string{"CHRONIK_OBJECT_STORE=" + c.store, "KAFKA_LOG_RETENTION_MS=" + retention}
	}
	return c
}

func (c *featureCluster) commands() e2e.CommandLine {
	return e2e.CommandLine{T: c.t, Addrs: c.Addrs()[:2]}
}

func (c *featureCluster) try(in, line string) e2e.CommandResult {
	return c.commands().Exec(in, c.program, c.commands().Args(line)...)
}

func (c *featureCluster) run(in, line string) string {
	c.t.Helper()
	r := c.try(in, line)
	if r.Code != 0 {
		c.t.Fatalf("%s: %+v", line, r)
	}
	return r.Stdout
}

// awaitOutput waits until the output of a command consists of some words.
func (c *featureCluster) awaitOutput(line, words string) {
	c.t.Helper()
	e2e.Eventually(c.t, time.Minute, line, func() error {
		if r := c.try("", line); r.Code != 0 || strings.Join(strings.Fields(r.Stdout), " ") != words {
			return fmt.Errorf("want %q, got %+v", words, r)
		}
		return nil
	})
}

// awaitRows waits until the table "orders" has the orders 1 to count, each once and with its typed column.
func (c *featureCluster) awaitRows(count int) {
	c.t.Helper()
	store, err := backend.Options{}.Open(c.store)
	c.commands().Must(err)
	topics, err := kadm.NewClient(c.commands().Client()).ListTopics(e2e.Within(c.t), "orders")
	c.commands().Must(err)
	e2e.Eventually(c.t, 2*time.Minute, fmt.Sprint(count, " rows"), func() error {
		text, err := c.Nodes[0].Get("/iceberg/v1/namespaces/topics/tables/orders")
		if err != nil {
			return err
		}
		var loaded struct {
			File string `json:"metadata-location"`
		}
		if err := json.Unmarshal([]byte(text), &loaded); err != nil {
			return err
		}
		rows, err := actortest.TableRows(store, &cluster.Table{Topic: kafka.TopicID(topics["orders"].ID),
			Metadata: path.Base(loaded.File), Rows: int64(count)})
		for i, row := range rows {
			if id := row.Leaves["id"]; row.Offset != int64(i) || len(id) != 1 || id[0].Int32() != int32(i+1) {
				return fmt.Errorf("row %d is %+v", i, row)
			}
		}
		return err
	})
}

// checkDelay expects the second record of the topic "delayed" to wait until the fixture is as old as its delay.
func (c *featureCluster) checkDelay() {
	c.t.Helper()
	first := c.commands().Client(kgo.ConsumeTopics("delayed")).PollFetches(e2e.Within(c.t)).Records()
	if len(first) == 0 {
		c.t.Fatal("the record from before the delay is not readable")
	}
	const margin = time.Hour // for the time that recording and this test take
	switch age := time.Since(first[0].Timestamp); {
	case age < longestDelay-margin:
		c.awaitOutput("topic consume delayed --to-end", "readable")
	case age > longestDelay+margin:
		c.awaitOutput("topic consume delayed --to-end", "readable waiting")
	}
}

// TestReleaseFeatures opens a release's table, delayed topic and agreed settings.
func TestReleaseFeatures(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	eachRelease(t, e2e.ReleasesFrom(5), openFeatures)
}

func openFeatures(t *testing.T, r e2e.Release) {
	archive := r.File("features.tar.zst")
	if *recordRelease == r.String() {
		recordFeatures(t, r, archive)
	}
	c := newFeatureCluster(t, e2e.Binary(t))
	c.commands().Must(e2e.UnpackDir(archive, c.dir))

	c.Nodes[0].Launch(t)
	c.Nodes[1].Restart(t)
	c.Nodes[0].WaitLine(t, e2e.ReadyLine, time.Minute)
	c.awaitOutput("topic consume agreed --to-end", "a b")
	configs, err := kadm.NewClient(c.commands().Client()).DescribeTopicConfigs(e2e.Within(t), "agreed")
	c.commands().Must(err)
	unlimited := func(x kadm.Config) bool { return x.Key == "retention.ms" && x.MaybeValue() == "-1" }
	if !slices.ContainsFunc(configs[0].Configs, unlimited) {
		t.Error("the retention that node 3 registered is not in force")
	}
	c.Nodes[2].Restart(t)
	c.AwaitInSyncEverywhere(t, "orders")
	c.awaitRows(2)
	c.checkDelay()
	c.run("", "topic create expiring --config retention.ms=1")
	c.run("expired", "topic produce expiring")
	c.awaitOutput("topic consume expiring --to-end", "")

	c.Command(t, []string{"upgrade"}, raisedFrom(r.Level))
	c.StopAll(t)
	c.StartAll(t, c.program)
	c.run(`{"id":3}`, "topic produce orders --value-schema orders-value")
	c.awaitRows(3)
	c.checkDelay()
	c.run("", "topic alter delayed --config delivery.delay.ms=0")
	c.awaitOutput("topic consume delayed --to-end", "readable waiting")
	c.awaitOutput("topic consume agreed --to-end", "a b")
}

func recordFeatures(t *testing.T, r e2e.Release, archive string) {
	c := newFeatureCluster(t, r.Binary(t))
	c.StartAll(t, c.program)
	c.run("", "topic create agreed")
	c.run("a\nb\n", "topic produce agreed")

	c.run("", "topic create delayed --config retention.ms=-1")
	c.run("readable", "topic produce delayed")
	c.run("", fmt.Sprint("topic alter delayed --config delivery.delay.ms=", longestDelay.Milliseconds()))
	c.run("waiting", "topic produce delayed")

	c.run(fmt.Sprintf(orderSchema, ""), "schema register orders-value -")
	c.run("", "topic create orders --config retention.ms=-1 --config iceberg.enable=true --config iceberg.commit.interval.ms=100")
	for id := 1; id <= 2; id++ {
		c.run(fmt.Sprintf(`{"id":%d}`, id), "topic produce orders --value-schema orders-value")
		c.awaitRows(id)
	}
	c.run("", "topic trim orders --all --yes") // the table is now the only copy
	for _, n := range c.Nodes {
		n.Kill()
	}
	c.commands().Must(e2e.PackDir(c.dir, archive))
}
