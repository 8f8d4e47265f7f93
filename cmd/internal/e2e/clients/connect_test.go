//go:build e2e

package clients

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// connectWorker is the configuration of a Connect worker with exactly-once sources.
func connectWorker(dir, brokers string, port int) string {
	return strings.Join([]string{
		"bootstrap.servers=" + brokers, "group.id=connect", "exactly.once.source.support=enabled",
		"config.storage.topic=connect-configs", "offset.storage.topic=connect-offsets", "status.storage.topic=connect-status",
		"config.storage.replication.factor=3", "offset.storage.replication.factor=3", "status.storage.replication.factor=3", "offset.storage.partitions=5",
		"key.converter=org.apache.kafka.connect.storage.StringConverter", "value.converter=org.apache.kafka.connect.storage.StringConverter",
		fmt.Sprintf("listeners=http://localhost:%d", port), "plugin.discovery=service_load", "plugin.path=" + dir,
		"session.timeout.ms=6000", "heartbeat.interval.ms=1500", "scheduled.rebalance.max.delay.ms=0",
	}, "\n") + "\n"
}

// putJSON sends a body to a REST address and says what came back.
func putJSON(url, body string) error {
	req, err := http.NewRequest(http.MethodPut, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	r, err := (&http.Client{Timeout: 20 * time.Second}).Do(req)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	if r.StatusCode/100 != 2 {
		return fmt.Errorf("%s: %s", r.Status, text)
	}
	return nil
}

// awaitCommitted reads a topic as committed data until it has n records, and a marker record after them; it returns the values
// before the marker.
func awaitCommitted(t testing.TB, addrs []string, topic string, n int, timeout time.Duration) (values []string) {
	t.Helper()
	cl := e2e.Client(t, addrs, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for len(values) < n {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%s has %d of %d records after %v", topic, len(values), n, timeout)
		}
		fs.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}

// TestConnect: a distributed Connect worker copies a file into a topic exactly once, while the worker and
// brokers are killed, and a sink copies the topic back into a file.
func TestConnect(t *testing.T) {
	suite.Require(t, suite.Extended)
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "from-file", 1, 3, nil)
	dir := t.TempDir()
	port := e2e.FreePorts(t, 1)[0]
	props, source, sink := filepath.Join(dir, "worker.properties"), filepath.Join(dir, "source"), filepath.Join(dir, "sink")
	if err := os.WriteFile(props, []byte(connectWorker(dir, c.Bootstrap(), port)), 0o644); err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(source)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var want []string
	write := func(n int) {
		for range n {
			line := fmt.Sprintf("line-%05d", len(want))
			want = append(want, line)
			fmt.Fprintln(file, line)
		}
	}
	write(100)
	worker := e2e.StartJava(t, "connect-distributed", props)
	url := fmt.Sprintf("http://localhost:%d/connectors/", port)
	configure := func(name, config string) {
		t.Helper()
		e2e.Eventually(t, 90*time.Second, "connector "+name, func() error { return putJSON(url+name+"/config", config) })
	}
	configure("source", fmt.Sprintf(`{"connector.class":"org.apache.kafka.connect.file.FileStreamSourceConnector","tasks.max":"1","topic":"from-file","file":%q,
		"exactly.once.support":"required","transaction.boundary":"poll"}`, source))
	configure("sink", fmt.Sprintf(`{"connector.class":"org.apache.kafka.connect.file.FileStreamSinkConnector","tasks.max":"1","topics":"from-file","file":%q,
		"consumer.override.isolation.level":"read_committed"}`, sink))
	awaitCommitted(t, c.Addrs(), "from-file", len(want), time.Minute)
	for round := range suite.Size(t, 1, 3) {
		write(300)
		worker.Kill()
		c.Nodes[round%3].Kill()
		worker = e2e.StartJava(t, "connect-distributed", props)
		write(100)
		c.Nodes[round%3].Restart(t)
		awaitCommitted(t, c.Addrs(), "from-file", len(want), 2*time.Minute)
	}
	write(1)
	got := awaitCommitted(t, c.Addrs(), "from-file", len(want), time.Minute)
	if !slices.Equal(got, want) {
		t.Errorf("%d lines were copied to %d records", len(want), len(got))
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				t.Fatalf("record %d is %s", i, got[i])
			}
		}
	}
	e2e.Eventually(t, time.Minute, "the sink's file", func() error { // at least once, all of them
		b, err := os.ReadFile(sink)
		if err != nil {
			return err
		}
		for _, w := range want {
			if !strings.Contains(string(b), w+"\n") {
				return fmt.Errorf("%s is missing", w)
			}
		}
		return nil
	})
}

// TestMirrorMaker: MirrorMaker 2 copies topics between Apache Kafka and Chronik in both directions, with
// their configs and group offsets, and exactly once although MirrorMaker and Chronik are killed.
func TestMirrorMaker(t *testing.T) {
	suite.Require(t, suite.Extended)
	k := e2e.StartKafka(t, "512m", "auto.create.topics.enable=false")
	n := e2e.StartStandalone(t)
	ours, theirs := []string{n.Addr}, []string{k.Addr}
	compact := "compact"
	e2e.CreateTopic(t, theirs, "orders", 2, 1, map[string]*string{"cleanup.policy": &compact,
		"file.delete.delay.ms": new("1000"), "preallocate": new("true")}) // these two have no effect in Chronik
	e2e.CreateTopic(t, ours, "payments", 2, 1, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	began := time.Now()
	sent := map[string]int{}
	produce := func(addrs []string, topic string, n int) {
		t.Helper()
		cl := e2e.Client(t, addrs, kgo.DefaultProduceTopic(topic))
		defer cl.Close()
		var rs []*kgo.Record
		for range n {
			v := fmt.Sprintf("%s-%05d", topic, sent[topic])
			sent[topic]++
			rs = append(rs, &kgo.Record{Key: []byte(v), Value: []byte(v)})
		}
		if err := cl.ProduceSync(ctx, rs...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	produce(theirs, "orders", 500)
	produce(ours, "payments", 500)
	// A group has read 300 of Apache Kafka's orders: what becomes of that?
	reader := e2e.Client(t, theirs, kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("clerks"), kgo.DisableAutoCommit())
	for read := 0; read < 300; {
		fs := reader.PollRecords(ctx, 300-read)
		if ctx.Err() != nil {
			t.Fatal(ctx.Err())
		}
		read += fs.NumRecords()
	}
	if err := reader.CommitUncommittedOffsets(ctx); err != nil {
		t.Fatal(err)
	}
	reader.Close()
	props := filepath.Join(t.TempDir(), "mm2.properties")
	err := os.WriteFile(props, []byte(strings.Join([]string{
		"clusters=kafka,chronik", "kafka.bootstrap.servers=" + k.Addr, "chronik.bootstrap.servers=" + n.Addr,
		"kafka->chronik.enabled=true", "kafka->chronik.topics=orders", "chronik->kafka.enabled=true", "chronik->kafka.topics=payments",
		"kafka.exactly.once.source.support=enabled", "chronik.exactly.once.source.support=enabled", "dedicated.mode.enable.internal.rest=true",
		"listeners=http://localhost:" + fmt.Sprint(e2e.FreePorts(t, 1)[0]),
		"replication.factor=1", "checkpoints.topic.replication.factor=1", "heartbeats.topic.replication.factor=1", "offset-syncs.topic.replication.factor=1",
		"offset.storage.replication.factor=1", "status.storage.replication.factor=1", "config.storage.replication.factor=1",
		"refresh.topics.interval.seconds=5", "refresh.groups.interval.seconds=5", "sync.topic.configs.interval.seconds=5",
		"emit.checkpoints.interval.seconds=2", "sync.group.offsets.enabled=true", "sync.group.offsets.interval.seconds=2", "offset.lag.max=10",
		"emit.heartbeats.interval.seconds=2", "groups=.*", "consumer.isolation.level=read_committed", "scheduled.rebalance.max.delay.ms=0",
		"session.timeout.ms=6000", "heartbeat.interval.ms=1500",
	}, "\n")+"\n"), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	mm := e2e.StartJava(t, "connect-mirror-maker", props)
	both := func() {
		t.Helper()
		for _, x := range []struct {
			addrs        []string
			topic, where string
		}{{ours, "kafka.orders", "orders"}, {theirs, "chronik.payments", "payments"}} {
			e2e.Eventually(t, 2*time.Minute, "a mirrored "+x.topic, func() error {
				cl := e2e.Client(t, x.addrs)
				defer cl.Close()
				m, err := kadm.NewClient(cl).Metadata(ctx, x.topic)
				if err != nil {
					return err
				}
				return m.Topics[x.topic].Err
			})
			got := awaitCommitted(t, x.addrs, x.topic, sent[x.where], 3*time.Minute)
			t.Logf("%d records of %s after %v", len(got), x.topic, time.Since(began).Round(100*time.Millisecond))
			slices.Sort(got)
			if len(got) != sent[x.where] || len(slices.Compact(got)) != sent[x.where] {
				t.Fatalf("%s has %d records of %d", x.topic, len(got), sent[x.where])
			}
		}
	}
	both()
	adm := kadm.NewClient(e2e.Client(t, ours))
	defer adm.Close()
	e2e.Eventually(t, time.Minute, "the group's offsets with us", func() error {
		o, err := adm.FetchOffsets(ctx, "clerks")
		if err != nil {
			return err
		}
		sum := int64(0)
		o.Each(func(r kadm.OffsetResponse) { sum += r.At })
		if sum < 250 || sum > 300 {
			return fmt.Errorf("%d of 300: %+v", sum, o)
		}
		return nil
	})
	e2e.Eventually(t, time.Minute, "the topic's configs with us", func() error {
		r, err := adm.DescribeTopicConfigs(ctx, "kafka.orders")
		if err != nil {
			return err
		}
		for _, c := range r[0].Configs {
			if c.Key == "cleanup.policy" && c.MaybeValue() == "compact" {
				return nil
			}
		}
		return fmt.Errorf("%+v", r)
	})
	for range suite.Size(t, 1, 2) {
		produce(theirs, "orders", 500)
		produce(ours, "payments", 500)
		mm.Kill()
		n.Kill()
		n.Restart(t)
		mm = e2e.StartJava(t, "connect-mirror-maker", props)
		both()
	}
}
