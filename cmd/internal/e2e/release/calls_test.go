//go:build e2e

package release

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/config"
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
				rejectEverywhere(t, c, topic+"-rejected")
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

// rejectEverywhere has each node send a dead letter to each other one.
func rejectEverywhere(t *testing.T, c *e2e.Cluster, topic string) {
	queue, nodes := "dlq."+topic, []int32{2, 3, 1, 3, 1, 2} // partition i writes to node i%3+1
	create := kmsg.NewPtrCreateTopicsRequest()
	for name, leaders := range map[string][]int32{topic: nodes, queue: {1, 2, 3}} {
		x := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: config.DeadLetterEnable, Value: new("true")}}}
		for i, id := range leaders {
			x.ReplicaAssignment = append(x.ReplicaAssignment,
				kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: []int32{id}})
		}
		create.Topics = append(create.Topics, x)
	}
	cl := e2e.Client(t, c.Addrs(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumeTopics(queue))
	defer cl.Close()
	if r, err := create.RequestWith(e2e.Within(t), cl); err != nil || r.Topics[0].ErrorCode+r.Topics[1].ErrorCode != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config.DeadLetterTopic, Value: &queue}}}}}
	if r, err := alter.RequestWith(e2e.Within(t), cl); err != nil || r.Resources[0].ErrorCode != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	e2e.FromEarliestWith(t, cl, topic)
	for i := range nodes {
		if err := cl.ProduceSync(e2e.Within(t), &kgo.Record{Topic: topic, Partition: int32(i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	member := e2e.Client(t, c.Addrs(), kgo.ConsumeTopics(topic), kgo.ShareGroup(topic))
	for _, reader := range []*kgo.Client{member, cl} {
		for got, ctx := 0, e2e.Within(t); got < len(nodes); {
			if ctx.Err() != nil {
				t.Fatalf("read %d of %d records of %v", got, len(nodes), reader.GetConsumeTopics())
			}
			reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				got++
				r.Ack(kgo.AckReject)
			})
		}
		reader.Close()
	}
}

// TestControllerCallsAcrossReleases upgrades either a broker or its dedicated controller.
func TestControllerCallsAcrossReleases(t *testing.T) {
	suite.Require(t, suite.Extended)
	for _, upgraded := range []string{"broker", "controller"} {
		t.Run(upgraded, func(t *testing.T) {
			p := newLinkedPair(t, t.TempDir(), e2e.ThirdRelease.Binary(t))
			defer p.kill()
			nodes := map[string]*e2e.Node{"broker": p.broker, "controller": p.controller}
			store := "CHRONIK_OBJECT_STORE=file://" + t.TempDir()
			for _, n := range nodes {
				n.Env = append(n.Env, store)
			}
			p.start()
			p.run(p.primary, "", "topic create orders")
			p.program = e2e.Binary(t)
			nodes[upgraded].Kill()
			nodes[upgraded].Program = p.program
			nodes[upgraded].Restart(t)
			for _, step := range []struct{ line, want string }{
				{"topic create local", "local"},
				{"cluster pin local", ""},
				{"cluster autopilot", "controller only"},
				{"cluster what-if --lose 2", "local"},
				{"backup create", ""},
				{"link create dr --source " + p.primary.Addr, ""},
				{"link status dr --wait 1m", "orders"},
				{"cluster doctor --skip " + e2e.MachineChecks, "OK"},
			} {
				e2e.Eventually(t, time.Minute, step.line, func() error {
					if r := p.try(p.broker, "", step.line); r.Code != 0 || !strings.Contains(r.Stdout, step.want) {
						return fmt.Errorf("%+v", r)
					}
					return nil
				})
			}
		})
	}
}
