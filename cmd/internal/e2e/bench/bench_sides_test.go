//go:build e2e

package bench

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/internal/e2e"
)

// competitor is one of the brokers that are compared: a node or a cluster.
type competitor struct {
	name string
	addr string // of its first node
	pids []int
	dirs []string
	// cleared returns an error while a data directory has files of a deleted topic.
	cleared func(dir, topic string) error
}

func ourSide(nodes ...*e2e.Node) competitor {
	c := competitor{name: "chronik", addr: nodes[0].Addr, cleared: clearOurs}
	for _, n := range nodes {
		c.pids, c.dirs = append(c.pids, n.Cmd.Process.Pid), append(c.dirs, n.Dir)
	}
	return c
}

// clearOurs removes at once what the node would free piece by piece, during the next rounds.
func clearOurs(dir, topic string) error {
	groups, _ := filepath.Glob(filepath.Join(dir, "segments", "*"))
	for _, g := range groups {
		if filepath.Ext(g) == ".deleted" {
			if err := os.RemoveAll(g); err != nil {
				return err
			}
			continue
		}
		if manifest, _ := os.ReadFile(filepath.Join(g, "manifest")); bytes.Contains(manifest, []byte(topic+"-")) {
			return fmt.Errorf("%s is still there", g)
		}
		if _, err := os.Stat(g); err != nil { // renamed since it was listed
			return err
		}
	}
	return nil
}

// deletesSoon are properties of every competing Kafka. With the shipped ones it keeps the files of a deleted
// topic for a minute, whatever the topic's own file.delete.delay.ms.
const deletesSoon = "log.segment.delete.delay.ms=200\nlog.initial.task.delay.ms=1000"

// kafkaSide needs nodes that were started with deletesSoon.
func kafkaSide(name string, nodes ...*e2e.Kafka) competitor {
	c := competitor{name: name, addr: nodes[0].Addr, cleared: func(dir, topic string) error {
		if left, _ := filepath.Glob(filepath.Join(dir, "logs", topic+"-*")); len(left) > 0 {
			return fmt.Errorf("%s is still there", left[0])
		}
		return nil
	}}
	for _, n := range nodes {
		c.pids, c.dirs = append(c.pids, n.Cmd.Process.Pid), append(c.dirs, n.Dir)
	}
	return c
}

// create creates the topic of a round, with a replica on each node.
func (c competitor) create(t testing.TB, topic string, partitions int32, configs map[string]*string) {
	t.Helper()
	const atOnce = 1000
	e2e.CreateTopic(t, []string{c.addr}, topic, min(partitions, atOnce), int16(len(c.pids)), configs)
	for have := atOnce; have < int(partitions); have += atOnce {
		c.admin(t, func(ctx context.Context, a *kadm.Client) (answers, error) {
			return a.UpdatePartitions(ctx, have+atOnce, topic)
		})
		e2e.Led(t, []string{c.addr}, topic, have+atOnce)
	}
	touch(t, c.addr, topic, min(partitions, atOnce))
}

// remove deletes the topic of a round, and returns when the disk has no more work from it. Kafka leaves gigabytes in
// the page cache. When the system wrote these during one of our rounds, our syncs waited for seconds behind them.
func (c competitor) remove(t testing.TB, topic string) {
	t.Helper()
	c.admin(t, func(ctx context.Context, a *kadm.Client) (answers, error) { return a.DeleteTopics(ctx, topic) })
	for _, dir := range c.dirs {
		e2e.Eventually(t, 5*time.Minute, "the removal of "+topic, func() error { return c.cleared(dir, topic) })
	}
	syscall.Sync()
}

// answers are those to an admin call, one per topic.
type answers interface{ Error() error }

func (c competitor) admin(t testing.TB, call func(context.Context, *kadm.Client) (answers, error)) {
	t.Helper()
	cl := e2e.Client(t, []string{c.addr})
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	r, err := call(ctx, kadm.NewClient(cl))
	if err == nil {
		err = r.Error()
	}
	if err != nil {
		t.Fatalf("%s: %v", c.name, err)
	}
}

// touch writes one record to every partition: Apache Kafka names a leader before that one knows, and a round is not to begin with
// refusals.
func touch(t testing.TB, addr, topic string, partitions int32) {
	t.Helper()
	cl := e2e.Client(t, []string{addr}, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic(topic))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var records []*kgo.Record
	for p := range partitions {
		records = append(records, &kgo.Record{Partition: p, Value: []byte("x")})
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
