//go:build e2e

package clients

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

const rackPartitions = 3

// A topicReader starts a consumer with default settings, and returns a function that lists the values it has read.
type topicReader func(t *testing.T, c *e2e.Cluster, topic string) (values func() []string)

func TestClientRacks(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	checkClientRacks(t, map[string]topicReader{"franz-go": readWithFranz, "sarama": readWithSarama})
}

func TestClientRacksWithOutsideClients(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	checkClientRacks(t, map[string]topicReader{
		"java": func(t *testing.T, c *e2e.Cluster, topic string) func() []string {
			return e2e.StartJava(t, "kafka-console-consumer", "--bootstrap-server", c.Bootstrap(), "--topic", topic, "--from-beginning").Lines
		},
		"kcat": func(t *testing.T, c *e2e.Cluster, topic string) func() []string {
			e2e.Needs(t, "kcat")
			return e2e.Start(t, topic, t.TempDir(), nil, "kcat", "-b", c.Bootstrap(), "-C", "-u", "-q", "-t", topic).Lines
		},
		"librdkafka":   readWithScript("python3", "follow.py", "librdkafka"),
		"kafka-python": readWithScript("python3", "follow.py", "kafka-python"),
		"kafkajs":      readWithScript("node", "follow.js"),
	})
}

// checkClientRacks maps the loopback address to each rack in turn. In the last one, the node then lags, loses its replicas, and restarts.
func checkClientRacks(t *testing.T, readers map[string]topicReader) {
	c := startRackedCluster(t)
	for _, near := range c.Nodes {
		t.Run(rackOf(near), func(t *testing.T) {
			mapLoopback(t, c, near)
			r := startRackReaders(t, c, rackOf(near), readers)
			r.awaitReadsAt(near)
			if near != c.Nodes[len(c.Nodes)-1] {
				return
			}
			fault := func(args ...string) {
				e2e.MustRun(t, "", e2e.Binary(t), slices.Concat([]string{"fault"}, args, []string{"--metrics-server", near.MetricsAddr()})...)
			}
			fault("add", "slow-fsync", "--delay", "20s", "--for", "10m")
			t.Log("the node lags:", r.round())
			t.Log("the next records:", r.round())
			fault("clear")
			for topic := range r.values {
				c.AwaitInSync(t, topic)
			}
			r.awaitReadsAt(near)
			r.moveTo(1, 2)
			t.Log("the replicas have moved:", r.round())
			r.moveTo(1, 2, 3)
			r.awaitReadsAt(near)
			near.Kill()
			t.Log("the node is dead:", r.round())
			near.Restart(t)
			for topic := range r.values {
				c.AwaitInSync(t, topic)
			}
			t.Log("the node is back:", r.round(), r.round())
		})
	}
}

// TestClientRacksSpareOurReaders checks the clients that need the leader.
func TestClientRacksSpareOurReaders(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := startRackedCluster(t)
	source := e2e.CommandLine{T: t, Addrs: c.Addrs()}
	standby := e2e.CommandLine{T: t, Addrs: []string{e2e.StartStandalone(t).Addr}}
	e2e.CreateTopic(t, c.Addrs(), "t", 1, 3, nil)
	c.AwaitInSync(t, "t")
	near := c.Follower(t, "t", 0)
	mapLoopback(t, c, near)
	e2e.FromEarliestWith(t, source.Client(), "sharers")
	sharer := e2e.StartSharer(t, c.Addrs(), "t", "sharers")
	records := strings.Repeat("record\n", 100)
	source.Pipe(records, "topic produce t")
	standby.Run("link create dr --source " + c.Bootstrap())
	e2e.Eventually(t, time.Minute, "the copy and the share group", func() error {
		if copied := standby.Try("", "topic consume t --to-end"); copied.Stdout != records || sharer.Count() < 100 {
			return fmt.Errorf("%d shared, copied %+v", sharer.Count(), copied)
		}
		return nil
	})
	standby.Run("link verify dr")
	if n := recordsSent(t, near, "t"); n > 0 {
		t.Errorf("the follower sent %d records", n)
	}
	if got := source.Run("topic consume t --to-end"); got != records || recordsSent(t, near, "t") == 0 {
		t.Errorf("topic consume did not read it all from the follower: %q", got)
	}
}

func rackOf(n *e2e.Node) string { return fmt.Sprint("rack-", n.ID) }

func startRackedCluster(t *testing.T) *e2e.Cluster {
	c := e2e.NewCluster(t, 3, "--enable-fault-injection", "--config", e2e.ConfigFile(t, "group.initial.rebalance.delay.ms=0"))
	for _, n := range c.Nodes {
		n.Env = []string{"CHRONIK_RACK=" + rackOf(n)}
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	c.AwaitMetaVoters(t, 3)
	return c
}

func mapLoopback(t *testing.T, c *e2e.Cluster, to *e2e.Node) {
	c.Command(t, []string{"config", "set", fmt.Sprintf("client.racks=127.0.0.0/8:%s,::1/128:%[1]s", rackOf(to))})
}

// recordsSent returns how many records of a topic a node has sent to consumers.
func recordsSent(t *testing.T, n *e2e.Node, topic string) int {
	text, err := n.Get("/metrics")
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`chronik_topic_records_sent_total\{topic="` + topic + `"\} (\d+)`).FindStringSubmatch(text)
	if m == nil {
		return 0 // the series begins with the first record
	}
	count, _ := strconv.Atoi(m[1])
	return count
}

// rackReaders are running consumers, each with a topic of its own.
type rackReaders struct {
	t        *testing.T
	cluster  *e2e.Cluster
	producer *kgo.Client
	values   map[string]func() []string // by topic
	rounds   int
}

func startRackReaders(t *testing.T, c *e2e.Cluster, suffix string, readers map[string]topicReader) *rackReaders {
	r := &rackReaders{t: t, cluster: c, values: map[string]func() []string{},
		producer: e2e.Client(t, c.Addrs(), kgo.RecordPartitioner(kgo.ManualPartitioner()))}
	t.Cleanup(r.producer.Close)
	for name, start := range readers {
		topic := name + "-" + suffix
		e2e.CreateTopic(t, c.Addrs(), topic, rackPartitions, 3, nil)
		c.AwaitInSync(t, topic)
		r.values[topic] = start(t, c, topic)
	}
	return r
}

// round writes a record to each partition, and returns how long each consumer took to read them.
func (r *rackReaders) round() map[string]time.Duration {
	r.rounds++
	began := time.Now()
	var values []string
	var records []*kgo.Record
	for p := range int32(rackPartitions) {
		values = append(values, fmt.Sprintf("round %d, partition %d", r.rounds, p))
		for topic := range r.values {
			records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte(values[p])})
		}
	}
	if err := r.producer.ProduceSync(r.t.Context(), records...).FirstErr(); err != nil {
		r.t.Fatal(err)
	}
	took, waiting := map[string]time.Duration{}, maps.Clone(r.values)
	e2e.Eventually(r.t, 2*time.Minute, fmt.Sprint("round ", r.rounds), func() error { // clients keep a preference for 5 minutes
		for topic, read := range waiting {
			got := read()
			if !slices.ContainsFunc(values, func(v string) bool { return !slices.Contains(got, v) }) {
				took[topic] = time.Since(began).Round(10 * time.Millisecond)
				delete(waiting, topic)
			}
		}
		if len(waiting) > 0 {
			return fmt.Errorf("%v lack records; the others took %v", slices.Sorted(maps.Keys(waiting)), took)
		}
		return nil
	})
	return took
}

// moveTo reassigns all partitions, and waits until that is done.
func (r *rackReaders) moveTo(nodes ...int32) {
	var req kadm.AlterPartitionAssignmentsReq
	topics := kadm.TopicsSet{}
	for topic := range r.values {
		for p := range int32(rackPartitions) {
			req.Assign(topic, p, nodes)
			topics.Add(topic, p)
		}
	}
	adm := kadm.NewClient(r.producer)
	if resp, err := adm.AlterPartitionAssignments(r.t.Context(), req); err != nil || resp.Error() != nil {
		r.t.Fatal(err, resp.Error())
	}
	e2e.Eventually(r.t, time.Minute, "the reassignment", func() error {
		moving, err := adm.ListPartitionReassignments(r.t.Context(), topics)
		if n := len(moving.Sorted()); n > 0 {
			return fmt.Errorf("%d partitions are moving", n)
		}
		return err
	})
}

// awaitReadsAt repeats rounds until one node alone has served all of a round.
func (r *rackReaders) awaitReadsAt(near *e2e.Node) {
	elsewhere := func() map[string]int {
		sent := map[string]int{}
		for _, n := range r.cluster.Nodes {
			for topic := range r.values {
				if n != near {
					sent[topic] += recordsSent(r.t, n, topic)
				}
			}
		}
		return sent
	}
	began := time.Now()
	e2e.Eventually(r.t, 2*time.Minute, "reads in "+rackOf(near), func() error {
		before := elsewhere()
		r.round()
		if after := elsewhere(); !maps.Equal(before, after) {
			return fmt.Errorf("the records sent by other nodes grew from %v to %v", before, after)
		}
		return nil
	})
	r.t.Logf("all read in %s after %v, in round %d", rackOf(near), time.Since(began).Round(10*time.Millisecond), r.rounds)
}

func readWithScript(interpreter, script string, args ...string) topicReader {
	return func(t *testing.T, c *e2e.Cluster, topic string) func() []string {
		e2e.Needs(t, interpreter)
		dir := filepath.Join(e2e.Root(), "testdata", "clients")
		if _, err := os.Stat(filepath.Join(dir, "node_modules")); err != nil {
			e2e.Unavailable(t, "the clients are not installed: .ci/install")
		}
		line := slices.Concat([]string{filepath.Join(dir, script)}, args, []string{c.Bootstrap(), topic})
		return e2e.Start(t, topic, t.TempDir(), nil, interpreter, line...).Lines
	}
}

type valueList struct {
	mu     sync.Mutex
	values []string
}

func (l *valueList) add(value []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.values = append(l.values, string(value))
}

func (l *valueList) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.values)
}

func readWithFranz(t *testing.T, c *e2e.Cluster, topic string) func() []string {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.ConsumeTopics(topic))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	var got valueList
	go func() {
		for t.Context().Err() == nil {
			cl.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { got.add(r.Value) })
		}
	}()
	return got.all
}

func readWithSarama(t *testing.T, c *e2e.Cluster, topic string) func() []string {
	c.AwaitInSyncEverywhere(t, topic) // sarama asks any node, and gives up soon
	consumer, err := sarama.NewConsumer(c.Addrs(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = consumer.Close() })
	var got valueList
	for p := range int32(rackPartitions) {
		partition, err := consumer.ConsumePartition(topic, p, sarama.OffsetOldest)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(partition.AsyncClose)
		go func() {
			for m := range partition.Messages() {
				got.add(m.Value)
			}
		}()
	}
	return got.all
}
