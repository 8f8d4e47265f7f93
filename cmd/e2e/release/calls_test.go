package release

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/e2e"
)

// TestCallsAcrossReleases uses the features whose nodes call each other, while one and then two of three are upgraded.
func TestCallsAcrossReleases(t *testing.T) {
	suite.Require(t, suite.Extended)
	eachRelease(t, e2e.Releases, func(t *testing.T, from e2e.Release) {
		flags := []string{"--config", e2e.ConfigFile(t, "offsets.topic.num.partitions=3",
			"transaction.state.log.num.partitions=3", "share.coordinator.state.topic.num.partitions=3")}
		var env []string
		if from.Level >= 3 {
			s3 := e2e.StartS3(t)
			flags, env = append(flags, "--object-store", s3.URL("mixed")), s3.Env()
		}
		c := e2e.NewCluster(t, 3, flags...)
		for i, port := range e2e.FreePorts(t, len(c.Nodes)) {
			c.Nodes[i].Env = env
			if from.Level >= 4 {
				c.Nodes[i].Args = slices.Insert(c.Nodes[i].Args, 0, "--schema-registry-port", fmt.Sprint(port))
			}
		}
		c.StartAll(t, from.Binary(t))
		for i, n := range c.Nodes[:2] {
			n.Stopped(t)
			n.Program = e2e.Binary(t)
			n.Restart(t)
			topic := fmt.Sprint("mixed", i)
			e2e.CreateTopic(t, c.Addrs(), topic, 3, 3, nil)
			c.AwaitInSyncEverywhere(t, topic)
			transactAndShare(t, c, topic)
			if from.Level >= 3 {
				e2e.MustRun(t, "", e2e.Binary(t), "backup", "create", "--bootstrap-server", c.Bootstrap())
			}
			if from.Level >= 4 {
				registerEverywhere(t, c, topic)
			}
		}
	})
}

func transactAndShare(t *testing.T, c *e2e.Cluster, topic string) {
	const records = 18
	for i := range records {
		cl := e2e.Client(t, c.Addrs(), kgo.TransactionalID(fmt.Sprint(topic, i/3)),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := cl.ProduceSync(e2e.Within(t), &kgo.Record{Topic: topic, Partition: int32(i % 3)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := cl.EndTransaction(e2e.Within(t), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		cl.Close()
	}
	admin := e2e.Client(t, c.Addrs())
	defer admin.Close()
	e2e.FromEarliestWith(t, admin, topic)
	for _, reads := range []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ShareGroup(topic)} {
		cl := e2e.Client(t, c.Addrs(), kgo.ConsumeTopics(topic), reads)
		ctx := e2e.Within(t)
		for got := 0; got < records; got += cl.PollFetches(ctx).NumRecords() {
			if ctx.Err() != nil {
				t.Fatalf("read %d of %d records", got, records)
			}
		}
		cl.Close()
	}
}

func registerEverywhere(t *testing.T, c *e2e.Cluster, subject string) {
	for _, n := range c.Nodes {
		url := fmt.Sprintf("http://%s/subjects/%s-%d/versions", n.RegistryAddr(), subject, n.ID)
		e2e.Eventually(t, time.Minute, "a schema is registered", func() error {
			r, err := http.Post(url, "application/json", strings.NewReader(`{"schema":"\"int\""}`))
			if err != nil {
				return err
			}
			_ = r.Body.Close()
			if r.StatusCode != http.StatusOK {
				return fmt.Errorf("node %d: %s", n.ID, r.Status)
			}
			return nil
		})
	}
}
