package wire

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/suite"
	"chronik/cmd/e2e"
)

// rackedCluster has one node in each of three racks, and a topic whose only partition has records.
type rackedCluster struct {
	*e2e.Cluster
	t                *testing.T
	leader, follower *e2e.Node
}

const rackedRecords, rackedSize = 20, 10_000

func rackOf(n *e2e.Node) string { return fmt.Sprint("rack-", n.ID) }

func startRacked(t *testing.T) *rackedCluster {
	subnets := "client.rack.subnets=127.0.1.0/24=rack-1,127.0.2.0/24=rack-2,127.0.3.0/24=rack-3"
	c := &rackedCluster{Cluster: e2e.NewCluster(t, 3, "--config", e2e.ConfigFile(t, subnets)), t: t}
	for _, n := range c.Nodes {
		n.Env = []string{"CHRONIK_RACK=" + rackOf(n)}
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs(), "racked", 1, 3, nil)
	c.AwaitInSync(t, "racked")
	c.leader, c.follower = c.Leader(t, "racked", 0), c.Follower(t, "racked", 0)
	producer := c.clientNear(c.follower, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range rackedRecords {
		if err := e2e.Put(t, producer, "racked", rackedSize); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// clientNear returns a client whose address is in the subnet of a node's rack.
func (c *rackedCluster) clientNear(n *e2e.Node, opts ...kgo.Opt) *kgo.Client {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, byte(n.ID), 1)}}
	cl := e2e.Client(c.t, c.Addrs(), append(opts, kgo.Dialer(dialer.DialContext))...)
	c.t.Cleanup(cl.Close)
	return cl
}

// fetch asks the leader once, and returns the node to which it sends the client, or -1.
func (c *rackedCluster) fetch(cl *kgo.Client, minBytes int32, rack string) int32 {
	c.t.Helper()
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 1
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxWaitMillis, req.Rack = minBytes, 500, rack
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "racked", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(e2e.Within(c.t), cl.Broker(c.leader.ID))
	if err != nil {
		c.t.Fatal(err)
	}
	got := resp.Topics[0].Partitions[0]
	if got.ErrorCode != 0 || (len(got.RecordBatches) > 0) == (got.PreferredReadReplica >= 0) {
		c.t.Fatalf("expected records or a redirect, got %+v", got)
	}
	return got.PreferredReadReplica
}

func (c *rackedCluster) expectBytes(at *e2e.Node, kind string, from, to *e2e.Node) {
	c.t.Helper()
	series := fmt.Sprintf(`chronik_rack_bytes_total{kind=%q,from=%q,to=%q}`, kind, rackOf(from), rackOf(to))
	if got := e2e.Metric(c.t, at, series); got < rackedRecords*rackedSize {
		c.t.Errorf("%s is %d on node %d", series, got, at.ID)
	}
}

func TestSubnetsChooseTheReplica(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := startRacked(t)
	consumer := c.clientNear(c.follower, kgo.ConsumeTopics("racked"))
	for got := 0; got < rackedRecords; {
		fetches := consumer.PollFetches(e2e.Within(t))
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		got += fetches.NumRecords()
	}
	c.expectBytes(c.follower, "client", c.follower, c.follower)
	c.expectBytes(c.leader, "client", c.follower, c.leader)
	c.expectBytes(c.leader, "replication", c.leader, c.follower)

	names := kversion.Stable()
	names.SetMaxKeyVersion(kmsg.Fetch.Int16(), 12)
	raw := c.clientNear(c.follower, kgo.MaxVersions(names))
	for _, step := range []struct {
		what     string
		minBytes int32
		rack     string
		want     int32
	}{
		{"a fetch that does not wait", 0, "", -1},
		{"a client that names the leader's rack", 1, rackOf(c.leader), -1},
		{"a client without a rack", 1, "", int32(c.follower.ID)},
		{"a client that ignores the redirect", 1, "", -1},
	} {
		if got := c.fetch(raw, step.minBytes, step.rack); got != step.want {
			t.Errorf("%s is sent to node %d, expected %d", step.what, got, step.want)
		}
	}
}
