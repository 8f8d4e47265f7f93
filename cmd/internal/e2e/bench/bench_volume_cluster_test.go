//go:build e2e

package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

// replacedID is the node whose disk is replaced.
const replacedID = 3

// volumeCluster is three filled nodes, which slowDown puts on the model of a gp3 volume.
type volumeCluster struct {
	*turnRun
	ctx      context.Context // ends a turn whose work does not
	replaced *e2e.Node
	admin    *admin.Client
	kafka    *kadm.Client
	load     *checkedLoad
	filled   int64 // the end offset of all partitions at the start
}

func startVolumeCluster(r *turnRun, s3 *e2e.S3, partitions int) *volumeCluster {
	cluster := e2e.NewCluster(r.t, 3, "--enable-fault-injection", "--object-store", s3.URL("rebuild"))
	for _, n := range cluster.Nodes {
		n.Env, n.Damaged = s3.Env(), true // checkRebuilt takes the place of verifying the directories
		n.Launch(r.t)
	}
	for _, n := range cluster.Nodes {
		n.WaitLine(r.t, "object store available", time.Minute)
	}
	c := fillCluster(r, cluster, partitions, r.run.bytes(3))
	for _, n := range r.nodes {
		c.slowDown(n)
	}
	return c
}

// fillCluster writes some bytes to three running nodes.
func fillCluster(r *turnRun, cluster *e2e.Cluster, partitions int, bytes int64) *volumeCluster {
	r.use(cluster.Nodes...)
	ctx, cancel := context.WithTimeout(r.t.Context(), 30*time.Minute)
	r.t.Cleanup(cancel)
	cl := e2e.Client(r.t, cluster.Addrs()[:replacedID-1])
	r.t.Cleanup(cl.Close)
	c := &volumeCluster{turnRun: r, ctx: ctx, replaced: cluster.Nodes[replacedID-1], admin: admin.New(cl), kafka: kadm.NewClient(cl),
		load: newCheckedLoad(r.t, cluster.Addrs(), int64(max(10, partitions*r.run.mb/1000)))}
	c.filled = c.load.fill(bytes)
	r.awaitIdle()
	return c
}

func (c *volumeCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// await polls seldom, since the nodes share the CPUs with it. It logs their tasks every ten seconds.
func (c *volumeCluster) await(what string, done func() error) {
	c.t.Helper()
	began := time.Now()
	poll, report := time.Tick(500*time.Millisecond), time.Tick(10*time.Second)
	for err := done(); err != nil; err = done() {
		select {
		case <-c.ctx.Done():
			c.t.Fatalf("timed out waiting for %s: %v", what, err)
		case <-report:
			tasks, _ := e2e.Run(c.t, time.Minute, "", e2e.Binary(c.t), "cluster", "tasks", "--bootstrap-server", c.broker.addr)
			c.t.Logf("waiting for %s: %v; %d records acknowledged\n%s", what, err, c.load.acknowledged.Load(), tasks)
		case <-poll:
		}
	}
	c.t.Logf("%s took %v", what, time.Since(began).Round(time.Millisecond))
}

// slowDown adds the drill as soon as a node takes it, so that a starting node does little on the real disk.
func (c *volumeCluster) slowDown(n *e2e.Node) {
	drill := fmt.Sprintf(`{"kind":"slow-volume","requests":%d,"bytes":%d,"delay":"1ms","for":"1h"}`, cloudRequests, cloudMB*1_000_000)
	e2e.Eventually(c.t, time.Minute, "the drill", func() error {
		resp, err := http.Post("http://"+n.MetricsAddr()+"/faults", "application/json", strings.NewReader(drill))
		if err != nil {
			return err
		}
		body, err := io.ReadAll(resp.Body)
		if resp.StatusCode >= http.StatusMultipleChoices {
			err = fmt.Errorf("%s: %s", resp.Status, body)
		}
		return errors.Join(err, resp.Body.Close())
	})
}

// partitions returns those that match, as the first node sees them.
func (c *volumeCluster) partitions(match func(leader int32, inSync []int32) bool) (set kadm.TopicsSet, count int64) {
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(c.ctx, c.admin.Seed())
	if err != nil { // a restart has closed the connection
		metadata, err = kmsg.NewPtrMetadataRequest().RequestWith(c.ctx, c.admin.Seed())
	}
	c.must(err)
	for _, topic := range metadata.Topics {
		for _, p := range topic.Partitions {
			if !topic.IsInternal && match(p.Leader, p.ISR) {
				set.Add(*topic.Topic, p.Partition)
				count++
			}
		}
	}
	return set, count
}

func (c *volumeCluster) wantAll(count int64) error {
	if count < c.load.partitions {
		return fmt.Errorf("%d of %d partitions", count, c.load.partitions)
	}
	return nil
}

func (c *volumeCluster) startReplaced() {
	c.replaced.Launch(c.t)
	c.slowDown(c.replaced)
}

func (c *volumeCluster) stop(n *e2e.Node) {
	began := time.Now()
	n.Signal(syscall.SIGTERM)
	if code := n.WaitExit(c.t, 2*time.Minute); code != 0 {
		c.t.Fatalf("the node stopped with exit code %d", code)
	}
	c.t.Logf("stopping the node took %v", time.Since(began).Round(time.Millisecond))
}

func (c *volumeCluster) removeDisk() {
	c.stop(c.replaced)
	c.must(os.Rename(c.replaced.Dir, c.replaced.Dir+"-old")) // deleting gigabytes would stall the other nodes' syncs
	c.await("the failover", func() error {
		_, count := c.partitions(func(leader int32, inSync []int32) bool { return leader > 0 && !slices.Contains(inSync, replacedID) })
		return c.wantAll(count)
	})
}

// rebuild starts the empty node, and waits until it is in sync. It returns the sum of the sizes that the replicas had when
// they first were in sync, since later records need no copy. Nor do those that are not in segments yet: unflushed estimates
// them from the first node's backlog, of which each partition has an even share.
func (c *volumeCluster) rebuild(halfway func()) (size, unflushed int64) {
	c.startReplaced()
	var counted kadm.TopicsSet
	pastHalf := false
	c.await("the rebuild", func() error {
		inSync, count := c.partitions(func(_ int32, inSync []int32) bool { return len(inSync) == len(c.nodes) })
		var added kadm.TopicsSet
		inSync.Each(func(topic string, partition int32) {
			if !counted.Lookup(topic, partition) {
				added.Add(topic, partition)
			}
		})
		if len(added) > 0 {
			dirs, err := c.kafka.DescribeBrokerLogDirs(c.ctx, 1, added)
			c.must(errors.Join(err, dirs.Error()))
			size += dirs.Size()
			backlog := e2e.Metric(c.t, c.nodes[0], "chronik_segments_backlog_bytes")
			added.Each(func(topic string, partition int32) {
				counted.Add(topic, partition)
				unflushed += backlog / c.load.partitions
			})
		}
		if !pastHalf && 2*count >= c.load.partitions {
			pastHalf = true
			c.t.Logf("halfway, with %d partitions in sync", count)
			halfway()
			return errors.New("halfway")
		}
		return c.wantAll(count)
	})
	c.t.Logf("rebuilt %d bytes, of which about %d were not in segments", size, unflushed)
	return size, unflushed
}

// copiedBytes returns what the other nodes, which never restart, have sent in copies.
func (c *volumeCluster) copiedBytes() (sum int64) {
	for _, n := range c.nodes[:replacedID-1] {
		sum += e2e.Metric(c.t, n, "chronik_copy_sent_bytes_total")
	}
	return sum
}

func (c *volumeCluster) awaitNoTasks() {
	// A scrub would spread its pass over many minutes.
	c.must(c.command("cluster", "config", "set", fmt.Sprint("log.scrub.max.bytes.per.second=", cloudMB*1_000_000)))
	c.await("the end of all tasks", func() error {
		nodes, err := c.admin.Cluster.Tasks(c.ctx)
		for _, n := range nodes {
			if n.Error != "" || len(n.Tasks) > 0 {
				return fmt.Errorf("%+v", n)
			}
		}
		return err
	})
}

// checkRebuilt ends the drills, reads every record from the rebuilt node, and returns their number.
func (c *volumeCluster) checkRebuilt() int64 {
	for _, n := range c.nodes {
		e2e.MustRun(c.t, "", e2e.Binary(c.t), "fault", "clear", "--metrics-server", n.MetricsAddr())
	}
	end := c.load.fill(0)
	c.await("the transfer of leadership", func() error {
		others, count := c.partitions(func(leader int32, _ []int32) bool { return leader != replacedID })
		if count == 0 {
			return nil
		}
		var order kadm.AlterPartitionAssignmentsReq
		others.Each(func(topic string, partition int32) { order.Assign(topic, partition, []int32{replacedID, 1, 2}) })
		results, orderErr := c.kafka.AlterPartitionAssignments(c.ctx, order)
		_, err := c.kafka.ElectLeaders(c.ctx, kadm.ElectPreferredReplica, others)
		return errors.Join(fmt.Errorf("%d partitions are left", count), orderErr, results.Error(), err)
	})
	records, err := c.load.check(c.ctx, c.load.partitions, end)
	c.must(err)
	return records
}
