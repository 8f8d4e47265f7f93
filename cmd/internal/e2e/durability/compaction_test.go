//go:build e2e

package durability

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// tableLoad writes random keys of a compacted topic from one goroutine, each value with a rising number, and remembers what was
// acknowledged and what may be there besides.
type tableLoad struct {
	cl     *kgo.Client
	mu     sync.Mutex
	acked  map[string]int // newest acknowledged number per key; 0 after a tombstone too
	sent   map[string]int // newest number that was sent
	gone   map[string]bool
	count  int
	stop   context.CancelFunc
	ended  chan struct{}
	failed error
}

func startTable(t *testing.T, addrs []string, topic string, keys, size int) *tableLoad {
	ctx, cancel := context.WithCancel(context.Background())
	l := &tableLoad{cl: e2e.Client(t, addrs, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(time.Millisecond)), acked: map[string]int{}, sent: map[string]int{}, gone: map[string]bool{},
		stop: cancel, ended: make(chan struct{})}
	t.Cleanup(l.cl.Close)
	rng := rand.New(rand.NewPCG(suite.Seed(t), 1))
	pad := strings.Repeat("x", size)
	go func() {
		defer close(l.ended)
		for n := 1; ctx.Err() == nil; n++ {
			var rs []*kgo.Record
			round := map[string]bool{}
			for range 50 {
				key := fmt.Sprint("key-", rng.IntN(keys))
				if round[key] {
					continue
				}
				round[key] = true
				r := &kgo.Record{Key: []byte(key), Value: []byte(fmt.Sprint(n, "/", pad))}
				if rng.IntN(10) == 0 {
					r.Value = nil
				}
				rs = append(rs, r)
			}
			l.mu.Lock()
			for _, r := range rs {
				l.sent[string(r.Key)] = n
			}
			l.mu.Unlock()
			if err := l.cl.ProduceSync(context.Background(), rs...).FirstErr(); err != nil {
				l.failed = err // the producer is idempotent and goes on trying
				return
			}
			l.mu.Lock()
			for _, r := range rs {
				l.acked[string(r.Key)], l.gone[string(r.Key)] = n, r.Value == nil
				l.count++
			}
			l.mu.Unlock()
		}
	}()
	return l
}

func (l *tableLoad) await(t *testing.T, more int) {
	t.Helper()
	l.mu.Lock()
	want := l.count + more
	l.mu.Unlock()
	e2e.Eventually(t, time.Minute, "more records", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.count < want {
			return fmt.Errorf("%d of %d", l.count, want)
		}
		return l.failed
	})
}

// end lets what is under way be acknowledged.
func (l *tableLoad) end(t *testing.T) {
	t.Helper()
	l.stop()
	<-l.ended
	if l.failed != nil {
		t.Fatal(l.failed)
	}
}

// readTable reads a partition from the beginning to its end: the records in order.
func readTable(t *testing.T, addrs []string, topic string) []*kgo.Record {
	t.Helper()
	cl := e2e.Client(t, addrs, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(e2e.Within(t), topic)
	if err != nil {
		t.Fatal(err)
	}
	end, _ := ends.Lookup(topic, 0)
	var out []*kgo.Record
	for ctx := e2e.Within(t); len(out) == 0 || out[len(out)-1].Offset < end.Offset-1; {
		fs := cl.PollFetches(ctx)
		if err := fs.Err(); err != nil {
			t.Fatalf("after %d records, the end is %d: %v", len(out), end.Offset, err)
		}
		out = append(out, fs.Records()...)
	}
	for i := 1; i < len(out); i++ {
		if out[i].Offset <= out[i-1].Offset {
			t.Fatalf("offset %d follows %d", out[i].Offset, out[i-1].Offset)
		}
	}
	return out
}

// verify compares the newest values that a consumer sees with what was acknowledged.
func (l *tableLoad) verify(t *testing.T, records []*kgo.Record) {
	t.Helper()
	newest := map[string]string{}
	for _, r := range records {
		number, _, _ := strings.Cut(string(r.Value), "/")
		newest[string(r.Key)] = number
	}
	for key, n := range l.acked {
		want := fmt.Sprint(n)
		if l.gone[key] {
			want = ""
		}
		if newest[key] != want {
			t.Errorf("%s is %q, acknowledged was %q", key, newest[key], want)
		}
	}
}

// TestCompactedTopic writes to a compacted topic while leaders are killed and moved. It must keep the newest
// acknowledged value of each key and little else. The official tools, librdkafka and franz-go must be able to
// read it in spite of the gaps.
func TestCompactedTopic(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "log.cleaner.backoff.ms=300"))
	if out, err := e2e.Java(t, time.Minute, "", "kafka-topics", "--bootstrap-server", c.Bootstrap(), "--create", "--topic", "table", "--partitions", "1", "--replication-factor", "3",
		"--config", "cleanup.policy=compact", "--config", "segment.bytes=1048576", "--config", "min.cleanable.dirty.ratio=0.1"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if out, err := e2e.Java(t, time.Minute, "", "kafka-configs", "--bootstrap-server", c.Bootstrap(), "--alter", "--entity-type", "topics", "--entity-name", "table", "--add-config",
		"delete.retention.ms=1000,max.compaction.lag.ms=3600000"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.AwaitInSync(t, "table")
	l := startTable(t, c.Addrs(), "table", 100, 1000)
	for i := range 6 {
		l.await(t, 3000)
		leader := c.Leader(t, "table", 0)
		if i%2 == 0 {
			leader.Kill()
			l.await(t, 3000) // more than the others keep for it: it copies segments with holes
			leader.Restart(t)
		} else {
			_, _ = e2e.Java(t, time.Minute, "", "kafka-leader-election", "--bootstrap-server", c.Bootstrap(), "--election-type", "preferred", "--all-topic-partitions")
		}
	}
	l.end(t)
	c.AwaitInSync(t, "table")
	var records []*kgo.Record
	e2e.Eventually(t, time.Minute, "a compacted topic", func() error { // who gave a copy does not compact for a while
		if records = readTable(t, c.Addrs(), "table"); len(records) > l.count/3 {
			return fmt.Errorf("%d of %d records are left", len(records), l.count)
		}
		return nil
	})
	l.verify(t, records)
	t.Logf("%d records acknowledged, %d left", l.count, len(records))
	readers(t, c, records)
	exactTimes(t, c, records)
	refusesKeyless(t, c)
	c.StopAll(t)
	tables := map[string][]int{}
	for _, n := range c.Nodes {
		table := tableOnDisk(t, n, "table-0")
		tables[table] = append(tables[table], n.ID)
	}
	if len(tables) != 1 {
		t.Errorf("the nodes have different newest values: %v", slices.Collect(maps.Values(tables)))
	}
}

// tableOnDisk is what a stopped node has of a compacted partition: the newest values of all keys, as hashes.
func tableOnDisk(t testing.TB, n *e2e.Node, partition string) string {
	t.Helper()
	out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), "verify-log", n.Dir, "--dump", partition, "--records")
	if err != nil {
		t.Fatalf("verify-log %s: %v\n%s", n.Dir, err, out)
	}
	table := map[string]string{}
	for _, line := range e2e.Lines(out) {
		// record OFFSET time T key LENGTH:HASH value LENGTH:HASH headers N
		if f := strings.Fields(line); len(f) == 10 && f[0] == "record" {
			if table[f[5]] = f[7]; f[7] == "null" {
				delete(table, f[5])
			}
		}
	}
	var all []string
	for _, k := range slices.Sorted(maps.Keys(table)) {
		all = append(all, k+"="+table[k])
	}
	return strings.Join(all, "\n")
}

// readers counts what other clients see of the partition; compaction may go on meanwhile.
func readers(t *testing.T, c *e2e.Cluster, records []*kgo.Record) {
	t.Helper()
	last := records[len(records)-1].Offset
	if out, err := e2e.Run(t, time.Minute, "", "kcat", "-b", c.Bootstrap(), "-C", "-t", "table", "-o", "beginning", "-e", "-q", "-X", "check.crcs=true", "-f", "%o %k\n"); err != nil {
		t.Errorf("kcat: %v\n%s", err, out)
	} else if got := e2e.Lines(out); len(got) > len(records) || !strings.HasPrefix(got[len(got)-1], fmt.Sprint(last, " ")) {
		t.Errorf("kcat read %d records of %d, the last is %q", len(got), len(records), got[len(got)-1])
	}
	consumer := e2e.StartJava(t, "kafka-console-consumer", "--bootstrap-server", c.Bootstrap(), "--topic", "table", "--partition", "0", "--offset", "earliest",
		"--property", "print.offset=true", "--property", "print.key=true", "--property", "print.value=false")
	consumer.WaitLine(t, fmt.Sprint("Offset:", last), time.Minute)
	consumer.Kill()
}

// exactTimes: ListOffsets by time finds the first record that is left at or after a time.
func exactTimes(t *testing.T, c *e2e.Cluster, before []*kgo.Record) {
	t.Helper()
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	adm := kadm.NewClient(cl)
	e2e.Eventually(t, 30*time.Second, "ListOffsets by time", func() error {
		records := readTable(t, c.Addrs(), "table")
		for range 20 {
			at := before[rand.IntN(len(before))].Timestamp
			got, err := adm.ListOffsetsAfterMilli(e2e.Within(t), at.UnixMilli(), "table")
			if err != nil {
				return err
			}
			o, _ := got.Lookup("table", 0)
			for _, r := range records {
				if !r.Timestamp.Before(at) {
					if o.Offset != r.Offset {
						return fmt.Errorf("at %v is offset %d, wanted %d", at.UnixMilli(), o.Offset, r.Offset)
					}
					break
				}
			}
		}
		return nil
	})
}

// refusesKeyless: a record without a key has no place in a compacted topic.
func refusesKeyless(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	if err := cl.ProduceSync(e2e.Within(t), &kgo.Record{Topic: "table", Value: []byte("x")}).FirstErr(); err == nil || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a record without a key: %v", err)
	}
}
