//go:build e2e

package wire

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestAdvertisedIsWhereTheClientConnected checks that a standalone node without --advertised-addr returns the
// address that the client used, in all three responses with an address.
func TestAdvertisedIsWhereTheClientConnected(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	_, port, _ := net.SplitHostPort(n.Addr)
	for _, host := range []string{"127.0.0.1", "127.0.0.2", "::1"} {
		addr := net.JoinHostPort(host, port)
		if c, err := net.Dial("tcp", addr); err != nil {
			t.Logf("%s: %v", addr, err)
			continue
		} else {
			c.Close()
		}
		cl := e2e.Client(t, []string{addr})
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		m, err := kadm.NewClient(cl).BrokerMetadata(ctx)
		if err != nil || len(m.Brokers) != 1 || m.Brokers[0].Host != host || fmt.Sprint(m.Brokers[0].Port) != port {
			t.Errorf("%s: %+v %v", addr, m.Brokers, err)
		}
		d, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, cl)
		if err != nil || len(d.Brokers) != 1 || d.Brokers[0].Host != host || fmt.Sprint(d.Brokers[0].Port) != port {
			t.Errorf("%s: %+v %v", addr, d, err)
		}
		if at := e2e.Coordinator(t, cl, "anybody"); at.Host != host || fmt.Sprint(at.Port) != port {
			t.Errorf("%s: %+v", addr, at)
		}
		cancel()
		cl.Close()
	}
}

// TestMetadataQuorumTool checks that kafka-metadata-quorum describes the metadata log, whichever node it
// asks.
func TestMetadataQuorumTool(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	c.MetaLeader(t)
	for _, n := range c.Nodes {
		out, err := e2e.Java(t, time.Minute, "", "kafka-metadata-quorum", "--bootstrap-server", n.Addr, "describe", "--status")
		if err != nil || !strings.Contains(out, "LeaderId") || !strings.Contains(out, "CurrentVoters") {
			t.Fatalf("%v\n%s", err, out)
		}
		out, err = e2e.Java(t, time.Minute, "", "kafka-metadata-quorum", "--bootstrap-server", n.Addr, "describe", "--replication")
		if err != nil || strings.Count(out, "Follower") != 2 || strings.Count(out, "Leader") < 1 {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}

// TestVoters removes a voter from the metadata log with kafka-metadata-quorum, and adds it again, while the
// cluster is in use.
func TestVoters(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	c.AwaitMetaVoters(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "voted", 3, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "voted", 2, 100)
	leader := c.MetaLeader(t)
	meta, err := os.ReadFile(filepath.Join(leader.Dir, "meta.properties"))
	if err != nil {
		t.Fatal(err)
	}
	_, directory, _ := strings.Cut(string(meta), "directory.id=")
	remove := []string{"--bootstrap-server", c.Bootstrap(), "remove-controller", "--controller-id", fmt.Sprint(leader.ID), "--controller-directory-id", strings.TrimSpace(directory)}
	if out, err := e2e.Java(t, time.Minute, "", "kafka-metadata-quorum", append(remove, "--unregister")...); err != nil || !strings.Contains(out, "Removed") {
		t.Fatalf("%v\n%s", err, out)
	}
	out, err := e2e.Java(t, time.Minute, "", "kafka-metadata-quorum", "--bootstrap-server", c.Bootstrap(), "describe", "--replication")
	if err != nil || strings.Count(out, "Follower") != 1 || strings.Count(out, "Observer") != 1 {
		t.Fatalf("%v\n%s", err, out)
	}
	if out, err := e2e.Java(t, time.Minute, "", "kafka-metadata-quorum", remove...); err == nil || !strings.Contains(out, "Cannot remove voter") {
		t.Fatalf("%v\n%s", err, out)
	}
	leader.Kill() // what it is to be outlives its death
	leader.Restart(t)
	add := e2e.ConfigFile(t, "process.roles=broker,controller", fmt.Sprintf("node.id=%d", leader.ID), "log.dirs="+leader.Dir,
		"controller.listener.names=CONTROLLER", "listeners=PLAINTEXT://"+leader.Addr+",CONTROLLER://localhost:1")
	if out, err := e2e.Java(t, time.Minute, "", "kafka-metadata-quorum", "--command-config", add, "--bootstrap-server", c.Bootstrap(), "add-controller"); err != nil || !strings.Contains(out, "Added") {
		t.Fatalf("%v\n%s", err, out)
	}
	c.AwaitMetaVoters(t, 3)
	load.Verify(t)
}

// TestFetchFromFollower checks that a consumer with a rack is sent to the in-sync replica there (KIP-392).
func TestFetchFromFollower(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.NewCluster(t, 3, "--config", e2e.ConfigFile(t, "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"))
	for i, n := range c.Nodes {
		n.Env = []string{fmt.Sprintf("CHRONIK_RACK=rack-%d", i+1)}
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs(), "racked", 1, 3, nil)
	c.AwaitInSync(t, "racked")
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	p := e2e.Client(t, c.Addrs(), kgo.DefaultProduceTopic("racked"))
	defer p.Close()
	for i := range 50 {
		if err := p.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(i))).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	follower := c.Follower(t, "racked", 0)
	before := e2e.Metric(t, follower, "chronik_records_sent_total")
	cl := e2e.Client(t, c.Addrs(), kgo.ConsumeTopics("racked"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Rack(fmt.Sprintf("rack-%d", follower.ID)))
	defer cl.Close()
	got := 0
	for got < 50 {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%d of 50 records; %v", got, fs.Errors())
		}
		got += fs.NumRecords()
	}
	if sent := e2e.Metric(t, follower, "chronik_records_sent_total") - before; sent < 50 {
		t.Fatalf("the follower in the consumer's rack sent %d of 50 records", sent)
	}
}

// TestTopicConfigs checks the effects of topic configs that clients can see.
func TestTopicConfigs(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, "log.retention.check.interval.ms=200"))
	addrs := []string{n.Addr}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	set := func(s string) *string { return &s }
	cl := e2e.Client(t, addrs, kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	admin := kadm.NewClient(cl)

	e2e.CreateTopic(t, addrs, "small", 1, 1, map[string]*string{"max.message.bytes": set("2000")})
	if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "small", Value: make([]byte, 5000)}).FirstErr(); err == nil {
		t.Error("max.message.bytes: 5000 bytes were taken")
	}
	e2e.CreateTopic(t, addrs, "stamped", 1, 1, map[string]*string{"message.timestamp.type": set("LogAppendTime")})
	if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "stamped", Value: []byte("x"), Timestamp: time.Unix(1_000_000, 0)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	reader := e2e.Client(t, addrs, kgo.ConsumeTopics("stamped"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer reader.Close()
	if rs := reader.PollFetches(ctx).Records(); len(rs) != 1 || time.Since(rs[0].Timestamp) > time.Minute {
		t.Errorf("message.timestamp.type: %+v", rs)
	}
	e2e.CreateTopic(t, addrs, "late", 1, 1, map[string]*string{"message.timestamp.before.max.ms": set("1000")})
	if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "late", Value: []byte("x"), Timestamp: time.Now().Add(-time.Hour)}).FirstErr(); err == nil {
		t.Error("message.timestamp.before.max.ms: an old record was taken")
	}
	e2e.CreateTopic(t, addrs, "squeezed", 1, 1, map[string]*string{"compression.type": set("zstd")})
	for range 20 {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "squeezed", Value: make([]byte, 100_000)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	e2e.Eventually(t, 10*time.Second, "compression.type", func() error {
		dirs, err := admin.DescribeAllLogDirs(ctx, nil)
		if err != nil {
			return err
		}
		size := int64(0)
		dirs.Each(func(d kadm.DescribedLogDir) {
			d.Topics.Each(func(p kadm.DescribedLogDirPartition) {
				if p.Topic == "squeezed" {
					size += p.Size
				}
			})
		})
		if size == 0 || size > 200_000 {
			return fmt.Errorf("2 MB of zeros take %d bytes", size)
		}
		return nil
	})
	e2e.CreateTopic(t, addrs, "short", 1, 1, map[string]*string{"retention.bytes": set("3000000"), "segment.bytes": set("1048576")})
	for range 80 {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "short", Value: make([]byte, 100_000)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	starts := func(topic string) int64 {
		o, err := admin.ListStartOffsets(ctx, topic)
		if err != nil {
			t.Fatal(err)
		}
		s, _ := o.Lookup(topic, 0)
		return s.Offset
	}
	e2e.Eventually(t, 20*time.Second, "retention.bytes", func() error {
		if s := starts("short"); s < 30 || s >= 80 {
			return fmt.Errorf("the log starts at %d", s)
		}
		return nil
	})
	e2e.CreateTopic(t, addrs, "brief", 1, 1, map[string]*string{"retention.ms": set("500")})
	if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "brief", Value: []byte("x")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, 20*time.Second, "retention.ms", func() error {
		if s := starts("brief"); s != 1 {
			return fmt.Errorf("the log starts at %d", s)
		}
		return nil
	})
	for name, value := range map[string]string{"preallocate": "maybe", "no.such.config": "1", "retention.ms": "soon"} {
		resp, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{name: &value}, "refused-"+strings.ReplaceAll(name, ".", "-"))
		if err == nil || !strings.Contains(fmt.Sprint(err, resp.ErrMessage), name) {
			t.Errorf("%s=%s: %v %q", name, value, err, resp.ErrMessage)
		}
	}
}

// TestDeletedTopicLeaves checks that the data of a deleted topic is removed, also on a node that was down at
// that time.
func TestDeletedTopicLeaves(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "leaves", 3, 3, map[string]*string{"segment.bytes": new("1048576")}) // so that there are files
	c.AwaitInSync(t, "leaves")
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cl := e2e.Client(t, c.Addrs(), kgo.DefaultProduceTopic("leaves"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	for range 72 { // more than 16 MiB a partition, which a replica keeps in memory
		if err := cl.ProduceSync(ctx, kgo.SliceRecord(make([]byte, 900_000))).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	groups := func(n *e2e.Node) (dirs int) {
		list, _ := os.ReadDir(filepath.Join(n.Dir, "segments"))
		for _, e := range list {
			if e.IsDir() && e.Name() != "journal" { // the reserve for a full disk is a file
				dirs++
			}
		}
		return dirs
	}
	for _, n := range c.Nodes {
		e2e.Eventually(t, 20*time.Second, "segments", func() error {
			if groups(n) == 0 {
				return fmt.Errorf("none on node %d", n.ID)
			}
			return nil
		})
	}
	c.Nodes[2].Kill()
	e2e.Eventually(t, 20*time.Second, "the topic is deleted", func() error {
		r, err := kadm.NewClient(cl).DeleteTopics(ctx, "leaves")
		if err != nil {
			return err
		}
		return r.Error()
	})
	c.Nodes[2].Restart(t)
	for _, n := range c.Nodes {
		e2e.Eventually(t, 20*time.Second, "its data is gone", func() error {
			if g := groups(n); g > 0 {
				return fmt.Errorf("%d groups on node %d", g, n.ID)
			}
			return nil
		})
	}
}
