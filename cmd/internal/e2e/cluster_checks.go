package e2e

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// StopAll sends SIGTERM to all nodes, and expects each to exit with 0 within 5 seconds.
func (c *Cluster) StopAll(t testing.TB) {
	t.Helper()
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGTERM)
	}
	for _, n := range c.Nodes {
		if code := n.WaitExit(t, 5*time.Second); code != 0 {
			t.Fatalf("node %d exited with %d", n.ID, code)
		}
	}
}

// SameOnDisk checks that the stopped nodes store the same batches of a partition, up to the lowest high watermark. It
// starts at the first batch that all still have, since each node deletes segments below the log start on its own
// schedule.
func (c *Cluster) SameOnDisk(t testing.TB, partition string) {
	t.Helper()
	all := make([][]string, len(c.Nodes))
	for i, n := range c.Nodes {
		for _, l := range strings.Split(n.Dump(t, partition), "\n") {
			if row, _, ok := strings.Cut(l, " where "); ok && strings.HasPrefix(row, "batch ") {
				all[i] = append(all[i], row)
			}
		}
		if len(all[i]) == 0 {
			t.Fatalf("node %d has nothing of %s", n.ID, partition)
		}
	}
	first := slices.MaxFunc(all, func(a, b []string) int { return cmp.Compare(firstOffset(t, a[0]), firstOffset(t, b[0])) })
	for i, rows := range all {
		from := slices.Index(rows, first[0])
		if from < 0 {
			t.Fatalf("%s: node %d lacks %s", partition, c.Nodes[i].ID, first[0])
		}
		for j := range min(len(first), len(rows)-from) {
			if first[j] != rows[from+j] {
				t.Fatalf("%s differs on node %d:\n%s\n%s", partition, c.Nodes[i].ID, first[j], rows[from+j])
			}
		}
	}
}

// firstOffset parses the base offset from a batch's row in a dump.
func firstOffset(t testing.TB, row string) (o int64) {
	t.Helper()
	if _, err := fmt.Sscanf(row, "batch %d-", &o); err != nil {
		t.Fatalf("%q: %v", row, err)
	}
	return o
}

// Stopped sends SIGTERM to the node, and expects it to exit with 0 within 5 seconds.
func (n *Node) Stopped(t testing.TB) {
	t.Helper()
	n.Signal(syscall.SIGTERM)
	if code := n.WaitExit(t, 5*time.Second); code != 0 {
		t.Fatalf("node %d exited with %d", n.ID, code)
	}
}

// Agreed is like LeadersAt, but asks every node and fails unless they agree. Nodes learn of a new leader at different times.
func (c *Cluster) Agreed(t testing.TB, topic string) (leaders, epochs, preferred map[int32]int32, err error) {
	t.Helper()
	for _, n := range c.Nodes {
		l, e, p, err := LeadersAt(t, topic, n.Addr)
		switch {
		case err != nil:
			return nil, nil, nil, err
		case leaders != nil && (!maps.Equal(leaders, l) || !maps.Equal(epochs, e)):
			return nil, nil, nil, fmt.Errorf("node %d knows other leaders, %v in epochs %v, than those before it, %v in %v", n.ID, l, e, leaders, epochs)
		}
		leaders = l
		epochs = e
		preferred = p
	}
	return leaders, epochs, preferred, nil
}

// LeadersAt returns each partition's leader, leader epoch and preferred leader, as reported by one of addrs.
func LeadersAt(t testing.TB, topic string, addrs ...string) (leaders, epochs, preferred map[int32]int32, err error) {
	t.Helper()
	cl := Client(t, addrs)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	m, err := kadm.NewClient(cl).Metadata(ctx, topic) // the first request of a client goes to a seed
	if err == nil {
		err = m.Topics[topic].Err
	}
	if err != nil {
		return nil, nil, nil, err
	}
	leaders = map[int32]int32{}
	epochs = map[int32]int32{}
	preferred = map[int32]int32{}
	for _, p := range m.Topics[topic].Partitions {
		leaders[p.Partition] = p.Leader
		epochs[p.Partition] = p.LeaderEpoch
		preferred[p.Partition] = p.Replicas[0]
	}
	return leaders, epochs, preferred, nil
}

// Resumed returns the time from now until a new leader of a topic's partition 0 has acknowledged a record. others are
// the addresses of all nodes but the former leader.
func Resumed(t testing.TB, others []string, topic string, former int32) time.Duration {
	t.Helper()
	from := time.Now()
	Eventually(t, 30*time.Second, "another leader of "+topic, func() error {
		leaders, _, _, err := LeadersAt(t, topic, others...)
		if err == nil && (leaders[0] < 0 || leaders[0] == former) {
			err = fmt.Errorf("%d leads", leaders[0])
		}
		return err
	})
	cl := Client(t, others, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RequestRetries(3000),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := cl.ProduceSync(ctx, &kgo.Record{Value: []byte("x")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return time.Since(from)
}
