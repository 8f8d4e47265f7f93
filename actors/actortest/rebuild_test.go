//go:build e2e

package actortest

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/node/background"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// rebuild is a cluster whose third node has to copy a topic from the other two.
type rebuild struct {
	*Cluster
	t                *testing.T
	target           *Node
	client           *Client
	partitions, size int // size is that of a batch
	produced, acked  int // batches
	timeouts         int
}

// newRebuild stops the third node, and writes some batches to each partition in turn.
func newRebuild(t *testing.T, memory int64, partitions, batches, size int) *rebuild {
	cryptotest.SetGlobalRandom(t, 1)
	c := NewCluster(1, 3)
	c.Knobs.WAL = wal.Options{FileSize: 8 << 20, FirstFile: 8 << 20, Files: 4}
	c.Knobs.FlushBytes = max(int64(batches*size/16), 16<<10)
	c.Net.MaxDelay = 300 * time.Microsecond
	r := &rebuild{Cluster: c, t: t, target: c.Nodes[2], client: c.NewClient("producer"), partitions: partitions, size: size}
	for _, n := range c.Nodes {
		n.Settings.Kafka["node.memory.bytes"] = fmt.Sprint(memory)
		n.Settings.Kafka["message.max.bytes"] = fmt.Sprint(max(2*size, 1<<20))
		n.Settings.Kafka["auto.leader.rebalance.enable"] = "false"
		n.Start()
	}
	c.OnWarning = func(_ *Node, text string) {
		if strings.HasPrefix(text, "segment request timed out") {
			r.timeouts++
		}
	}
	c.RunFor(5 * time.Second)
	r.client.Ask(KafkaAddr(1), &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 3000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "t", NumPartitions: int32(partitions), ReplicationFactor: 3}}}, func(kmsg.Response, error) {})
	c.RunFor(3 * time.Second)
	r.target.Crash()
	c.RunFor(3 * time.Second)
	for r.produced < partitions*batches {
		r.produce()
		if r.produced%8 == 0 {
			r.awaitAcks()
		}
	}
	r.awaitAcks()
	c.RunFor(3 * time.Second)
	return r
}

func (r *rebuild) awaitAcks() {
	r.waitFor(r.t, "acknowledgements", func() bool { return r.acked == r.produced })
}

func (r *rebuild) group(partition int) wal.GroupID {
	return r.Nodes[0].View().Image().Topics["t"].Partitions[partition].Group
}

func (r *rebuild) leaderAddr(partition int) string {
	return KafkaAddr(int(r.Nodes[0].View().Leader(r.group(partition)).Leader))
}

// produce sends a batch with its number to the next partition.
func (r *rebuild) produce() {
	value, p := make([]byte, r.size), r.produced%r.partitions
	binary.BigEndian.PutUint64(value, uint64(r.produced))
	r.produced++
	now := r.Nodes[0].Handle.Node.Env.Clock.Now().UnixMilli()
	records := batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(now), Value: value}})
	r.client.Ask(r.leaderAddr(p), &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 30000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: int32(p), Records: records}}}}},
		func(resp kmsg.Response, err error) {
			if err != nil || resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				r.Fail("produce: %v, %+v", err, resp)
			}
			r.acked++
		})
}

func (r *rebuild) start(sources, target vfs.Volume) {
	r.Nodes[0].UseVolume(sources)
	r.Nodes[1].UseVolume(sources)
	r.target.UseVolume(target)
	r.target.Start()
}

func (r *rebuild) total() int64 { return int64(r.produced) * int64(r.size) }

func (r *rebuild) sent() (bytes int64) {
	for _, n := range r.Nodes[:2] {
		bytes += int64(n.Handle.Node.Metrics.GetOrCreateCounter("chronik_copy_sent_bytes_total").Get())
	}
	return bytes
}

// until runs the cluster until a condition holds, and checks the memory of copies meanwhile.
func (r *rebuild) until(what string, holds func() bool) {
	r.t.Helper()
	for end := r.Now + 5*time.Minute; !holds(); r.RunFor(2 * time.Millisecond) {
		if r.Now > end || r.Violation != nil {
			r.t.Fatalf("no %s after %d of %d bytes: %v", what, r.sent(), r.total(), r.Violation)
		}
		for _, n := range r.Nodes {
			node := n.Handle.Node
			used := max(node.Usage.Copies.Used(), node.Usage.CopiesUnsent.Used())
			if used > max(node.Budget.Copies(), int64(r.size)*9/8) {
				r.t.Fatalf("node %d has reserved %d bytes", n.ID, used)
			}
		}
	}
}

func (r *rebuild) untilSent(percent int64) {
	r.t.Helper()
	r.until("progress", func() bool { return r.sent() >= r.total()*percent/100 })
}

func (r *rebuild) untilInSync() {
	r.t.Helper()
	whole := func(p *cluster.Partition, l *cluster.Leadership) bool { return len(l.InSync) == 3 && p.Target == nil }
	next := r.Now
	r.until("end", func() bool {
		if r.Now < next {
			return false
		}
		next = r.Now + 100*time.Millisecond
		return r.count(whole) == r.partitions
	})
}

// finish checks that all copies end without a timeout or much repetition, and that the node has every record.
func (r *rebuild) finish() {
	r.t.Helper()
	r.untilInSync()
	r.RunFor(6 * time.Second)
	node := r.target.Handle.Node
	copying := slices.ContainsFunc(node.Tasks.List(0), func(t background.Task) bool { return t.Kind == background.CopyTask })
	if r.timeouts > 0 || r.sent() > r.total()*11/10 || copying || node.Usage.Copies.Used() != 0 {
		r.t.Errorf("%d timeouts, %d bytes sent for %d, %d reserved, tasks %v", r.timeouts, r.sent(), r.total(),
			node.Usage.Copies.Used(), node.Tasks.List(0))
	}
	r.target.CrashKeeping(0)
	found := make([]bool, r.produced)
	_, err := verify.Walk(r.target.Disk, "data", func(g wal.GroupID) bool { return g != wal.MetaGroup }, func(*wal.Birth) {},
		func(s *verify.Stored) {
			for record, err := range batch.Records(s.Data) {
				if err == nil && s.Intact {
					n := int(binary.BigEndian.Uint64(record.Value))
					found[n] = int(record.Offset) == n/r.partitions
				}
			}
		})
	if missing := slices.Index(found, false); err != nil || missing >= 0 {
		r.t.Errorf("record %d is missing: %v", missing, err)
	}
}

func TestRebuildFromSlowVolumes(t *testing.T) {
	suite.Require(t, suite.Extended)
	r := newRebuild(t, 1<<30, 200, 12, 4000)
	r.target.Disk = memfs.NewMem()
	r.start(vfs.Volume{Requests: 100, Latency: 40 * time.Millisecond}, vfs.GP3)
	r.untilSent(10)
	began := r.Now
	if n := len(r.client.ReadLog("t", 199).Batches); n != 12 || r.Now-began > 3*time.Second {
		t.Errorf("a consumer read %d batches in %v", n, r.Now-began)
	}
	r.finish()
}

func TestRebuildContinuesAfterACutAnElectionAndARestart(t *testing.T) {
	suite.Require(t, suite.Integration)
	r := newRebuild(t, 256<<20, 2, 400, 64<<10)
	r.target.Disk = memfs.NewMem()
	r.start(vfs.GP3, vfs.Volume{Bytes: 2 << 20})
	r.untilSent(40)
	for id := 1; id <= 2; id++ {
		r.Net.Cut(id, 3)
		r.Net.Cut(3, id)
	}
	r.RunFor(35 * time.Second)
	r.Nodes[0].Transfer(r.group(0))
	r.Nodes[1].Transfer(r.group(0))
	r.Net.Heal()
	r.untilSent(75)
	r.target.CrashKeeping(0)
	r.target.Start()
	r.finish()
	t.Logf("%d bytes sent for %d", r.sent(), r.total())
}

func TestRebuildReservesLargeBatches(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, size := range []int{1 << 20, 5 << 20} {
		r := newRebuild(t, 256<<20, 15<<20/size, 1, size)
		r.start(vfs.GP3, vfs.GP3)
		r.until("progress", func() bool {
			held := r.sent() - r.target.VolumeUsage().WrittenBytes
			if reserved := r.target.Handle.Node.Usage.Copies.Used(); held > reserved {
				t.Fatalf("%d bytes are under way, and %d reserved", held, reserved)
			}
			return r.sent() >= r.total()
		})
		r.finish()
	}
}

// TestRebuildUsesTheDevice: the busiest volume is at 0.8 of its limit. That is the limit of requests if partitions or
// scattered batches are small.
func TestRebuildUsesTheDevice(t *testing.T) {
	suite.Require(t, suite.Extended)
	for _, c := range []struct {
		partitions, batches, size int
		bytesLimit                bool
	}{{6, 64, 256 << 10, true}, {1, 512, 256 << 10, true}, {64, 16, 256 << 10, true}, {8, 4000, 4000, true}, {200, 20, 10_000, false}} {
		t.Run(fmt.Sprintf("%d partitions of %d batches", c.partitions, c.batches), func(t *testing.T) {
			r := newRebuild(t, 1<<30, c.partitions, c.batches, c.size)
			r.Knobs.FlushBytes = 0 // the default, which also says how often progress is stored
			r.target.Disk = memfs.NewMem()
			r.start(vfs.GP3, vfs.GP3)
			r.untilSent(30)
			began := r.Now
			var before []vfs.VolumeUsage
			for _, n := range r.Nodes {
				before = append(before, n.VolumeUsage())
			}
			r.untilSent(90)
			seconds, busiest := (r.Now - began).Seconds(), 0.0
			for i, n := range r.Nodes {
				busiest = max(busiest, (n.VolumeUsage().Busy-before[i].Busy).Seconds()/seconds)
			}
			share := float64(r.target.VolumeUsage().WrittenBytes-before[2].WrittenBytes) / seconds / float64(vfs.GP3.Bytes)
			t.Logf("%.2f of the volume's bytes; busy for %.2f of the time", share, busiest)
			if busiest < 0.8 || (c.bytesLimit && share < 0.8) {
				t.Error("less than 0.8 of the device")
			}
			r.finish()
		})
	}
}

func TestRebuildOfManyBusyPartitionsConverges(t *testing.T) {
	suite.Require(t, suite.Extended)
	r := newRebuild(t, 1<<30, 500, 5, 10_000)
	stop := func() {}
	var load func()
	load = func() {
		r.produce()
		stop = r.After(2*time.Millisecond, load)
	}
	began := r.Now
	r.start(vfs.GP3, vfs.GP3)
	load()
	r.untilInSync()
	stop()
	t.Logf("in sync after %v and %d bytes; %+v", r.Now-began, r.sent(), r.target.VolumeUsage())
	if r.Now-began > 15*time.Second {
		t.Error("too slow")
	}
	r.awaitAcks()
	r.finish()
}
