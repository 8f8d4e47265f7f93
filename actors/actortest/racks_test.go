//go:build e2e

package actortest

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/peerlink/transit"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// rackScene produces at a steady rate to a partition with replicas in three racks. Its store takes 200 ms for a Put and 80
// for a Get, on average.
type rackScene struct {
	*Scene
	rackCounts

	batch     []byte
	producers []*Client
	sent      int // batches
	pending   int
	acked     int
	stopped   bool
	delayNext time.Duration // of the next append that reaches a follower

	stored, arrived entrySet
}

// rackCounts is what the simulation itself has seen since the last reset. It uses none of the nodes' metrics.
type rackCounts struct {
	produced, crossed   int // bytes: acknowledged, and in frames between racks
	failed              int // produce requests
	latencies           []time.Duration
	rejected, snapshots int // Raft messages
	repeated            int // entries that have reached a follower again
	storedAgain         int // entries that were routed through the store again
}

// entrySet has entries by follower, term and index.
type entrySet map[[3]uint64]bool

// add adds a message's entries, and returns how many of them the set had already.
func (s entrySet) add(m *raftpb.Message) (known int) {
	for _, e := range m.Entries {
		key := [3]uint64{m.GetTo(), m.GetTerm(), e.GetIndex()}
		if s[key] {
			known++
		}
		s[key] = true
	}
	return known
}

// rackLoad is a producer's traffic, and the thresholds that let it use the store.
type rackLoad struct {
	batchBytes int
	every      time.Duration
	sizes      transit.Sizes
}

var (
	heavyLoad = rackLoad{batchBytes: 16_000, every: 6 * time.Millisecond} // just enough for the production thresholds
	lightLoad = rackLoad{batchBytes: 2000, every: 30 * time.Millisecond, sizes: transit.Sizes{Object: 1}}
)

func forEachMode(t *testing.T, test func(t *testing.T, mode config.StoreReplication)) {
	suite.Require(t, suite.Integration)
	for _, mode := range []config.StoreReplication{config.StoreOne, config.StoreAll} {
		t.Run(mode.String(), func(t *testing.T) { test(t, mode) })
	}
}

// newRackScene returns once the appends go through the store.
func newRackScene(t *testing.T, seed uint64, nodes int, mode config.StoreReplication, load rackLoad) *rackScene {
	stores := &ObjectStores{Latency: 80 * time.Millisecond, PutTime: func(string) time.Duration { return 80 * time.Millisecond }}
	r := &rackScene{Scene: NewScene(t, seed, nodes, stores, ObjectStoreURL), stored: entrySet{}, arrived: entrySet{}}
	c := r.c
	c.SpreadOverRacks()
	SetOn(c.Nodes, "object.store.sweep.interval.ms", "20000")
	c.Knobs.Transit = load.sizes
	c.Knobs.WAL = wal.Options{FileSize: 4 << 20}
	c.Knobs.FlushBytes, c.Knobs.KeepBytes, c.Knobs.SegmentMillis = 0, 0, "600000"
	r.Boot()
	r.AwaitWritable()
	created := false
	r.client.CreateTopicWith("t", 1, 3, map[string]string{config.ObjectStoreReplication: mode.String()}, func() { created = true })
	r.Await("the topic", func() bool { return created && r.Newest().Topics["t"] != nil })
	c.RunFor(2 * time.Second)
	r.watch()
	r.batch = batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Value: make([]byte, load.batchBytes)}})
	for range 2 * time.Second / load.every { // so that no request waits behind another
		r.producers = append(r.producers, c.NewClient("producer"))
	}
	r.produce(load.every)
	r.awaitStore(3 * time.Second)
	return r
}

func (r *rackScene) partition() *cluster.Partition { return r.Newest().Topics["t"].Partitions[0] }

// replicas returns the partition's leader and its followers.
func (r *rackScene) replicas() (leader *Node, followers []*Node) {
	addr, _ := r.LeaderOf(r.partition())
	for _, id := range r.partition().Replicas {
		if n := r.c.Nodes[id-1]; KafkaAddr(n.ID) == addr {
			leader = n
		} else {
			followers = append(followers, n)
		}
	}
	return leader, followers
}

func (r *rackScene) watch() {
	c, group := r.c, r.partition().Group
	c.Net.OnFrame = func(from, to int, frame []byte) {
		if from != 0 && to != 0 && c.Nodes[from-1].Settings.Rack != c.Nodes[to-1].Settings.Rack {
			r.crossed += len(frame)
		}
	}
	c.latency = func(mail any) (delay time.Duration) {
		m, ok := mail.(*message.RaftMessage)
		switch {
		case !ok || m.Group != group:
		case c.running != nil && c.running.kind == actors.KindReplica: // on its way to the link
			if m.Route == message.RouteStore {
				r.storedAgain += r.stored.add(m.Msg)
			}
		default:
			r.delivered(m.Msg)
			if len(m.Msg.Entries) > 0 {
				delay, r.delayNext = r.delayNext, 0
			}
		}
		return delay
	}
}

// delivered counts the signs of appends that were lost, reordered or sent twice, which Raft repairs silently.
func (r *rackScene) delivered(m *raftpb.Message) {
	r.repeated += r.arrived.add(m)
	if m.GetType() == raftpb.MsgSnap {
		r.snapshots++
	}
	if m.GetType() == raftpb.MsgAppResp && m.GetReject() {
		r.rejected++
	}
}

func (r *rackScene) produce(every time.Duration) {
	if r.stopped {
		return
	}
	r.c.After(every, func() { r.produce(every) })
	r.sent++
	r.pending++
	began := r.c.Now
	leader, _ := r.LeaderOf(r.partition())
	r.producers[r.sent%len(r.producers)].Ask(leader, produceRequest("t", 0, r.batch), func(resp kmsg.Response, err error) {
		r.pending--
		if err != nil || resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != int16(kerror.None) {
			r.failed++
			return
		}
		r.acked++
		r.produced += len(r.batch)
		r.latencies = append(r.latencies, r.c.Now-began)
	})
}

// measure resets the counts, and runs for d.
func (r *rackScene) measure(d time.Duration) {
	r.t.Helper()
	r.rackCounts = rackCounts{}
	r.c.RunFor(d)
	if r.c.Violation != nil {
		r.t.Fatal(r.c.Violation)
	}
}

func (x *rackCounts) crossings() float64 { return float64(x.crossed) / float64(x.produced) }

func (x *rackCounts) percentile(p int) time.Duration {
	if len(x.latencies) == 0 {
		return math.MaxInt64
	}
	return slices.Sorted(slices.Values(x.latencies))[(len(x.latencies)-1)*p/100]
}

func (x *rackCounts) String() string {
	return fmt.Sprintf("%.3f crossings, p50 %v, p99 %v, max %v; %d failed requests, %d rejected appends, %d snapshots, "+
		"%d entries repeated, %d stored again",
		x.crossings(), x.percentile(50), x.percentile(99), x.percentile(100), x.failed, x.rejected, x.snapshots, x.repeated, x.storedAgain)
}

// directCopies returns how many followers get their appends over the network when the store is used.
func (r *rackScene) directCopies() float64 {
	if config.StoreReplicationOf(r.Newest().Topics["t"].Configs) == config.StoreOne {
		return 1
	}
	return 0
}

// awaitStore runs until the store has carried its share for a second.
func (r *rackScene) awaitStore(within time.Duration) {
	r.t.Helper()
	for range within / time.Second {
		puts := r.c.Objects.Requests[objectstore.OpPut]
		r.measure(time.Second)
		if r.produced > 0 && r.crossings() < r.directCopies()+0.4 && r.c.Objects.Requests[objectstore.OpPut] > puts+2 {
			r.measure(time.Second)
			return
		}
	}
	r.t.Fatalf("the store is not used after %v: %v", within, &r.rackCounts)
}

// metric sums the series of all running nodes that begin with prefix.
func (r *rackScene) metric(prefix string) (sum float64) {
	found := false
	for _, n := range r.c.Nodes {
		var page strings.Builder
		if n.Alive() {
			n.Handle.Node.Metrics.WritePrometheus(&page)
		}
		for line := range strings.Lines(page.String()) {
			var value float64
			if strings.HasPrefix(line, prefix) {
				_, err := fmt.Sscan(line[strings.LastIndex(line, " "):], &value)
				found = err == nil
			}
			sum += value
		}
	}
	if !found {
		r.t.Fatalf("no metric %s", prefix)
	}
	return sum
}

// expectOrderly fails the test if Raft had to repair anything, or a request has failed.
func (r *rackScene) expectOrderly() {
	r.t.Helper()
	if r.failed+r.rejected+r.snapshots+r.storedAgain > 0 {
		r.t.Error(&r.rackCounts)
	}
}

// finish stops the producer, and checks that the partition has every record, quiesces, and leaves nothing in the store.
func (r *rackScene) finish() {
	r.t.Helper()
	r.stopped = true
	r.Await("all responses", func() bool { return r.pending == 0 })
	if log := r.client.ReadLog("t", 0); len(log.Batches) < r.acked || len(log.Batches) > r.sent {
		r.t.Errorf("%d batches were sent and %d acknowledged, and the log has %d", r.sent, r.acked, len(log.Batches))
	}
	r.c.awaitNoTransit()
	r.Await("quiescence", func() bool { return r.metric("chronik_replicas_awake") <= float64(len(r.c.Nodes)) })
}

func TestStoreReplicationSavesCrossings(t *testing.T) {
	forEachMode(t, func(t *testing.T, mode config.StoreReplication) {
		r := newRackScene(t, 1, 3, mode, heavyLoad)
		r.measure(8 * time.Second)
		t.Log(&r.rackCounts)
		r.expectOrderly()
		limit := map[config.StoreReplication]time.Duration{config.StoreOne: 20 * time.Millisecond, config.StoreAll: time.Second}[mode]
		if r.crossings() > r.directCopies()+0.05 || r.repeated > 0 || r.percentile(99) > limit {
			t.Error(&r.rackCounts)
		}
		if n := r.metric("chronik_transit_fallbacks_total"); n > 0 {
			t.Errorf("%v fallbacks", n)
		}
		r.stopped = true
		r.c.RunFor(4 * time.Second) // too short for a sweep
		if left := StoredKeys(r.c.Objects.At(ObjectStoreURL), objectstore.TransitDir); len(left) > 0 {
			t.Errorf("the store still has %v", left)
		}
		r.finish()
	})
}

func TestStoreReplicationOutlastsTheStore(t *testing.T) {
	failing := func(op objectstore.Operation, err error) func(*ObjectStores) {
		return func(s *ObjectStores) {
			s.Before = func(_ *Node, _ string, requested objectstore.Operation, _ string) error {
				if requested == op {
					return err
				}
				return nil
			}
		}
	}
	troubles := map[string]func(*ObjectStores){
		"down":        func(s *ObjectStores) { s.Down = true },
		"hanging":     func(s *ObjectStores) { s.Latency = 15 * time.Second },
		"full":        failing(objectstore.OpPut, fmt.Errorf("%w: %w", objectstore.ErrUnavailable, objectstore.ErrFull)),
		"unreadable":  failing(objectstore.OpGet, objectstore.ErrDenied),
		"undeletable": failing(objectstore.OpDelete, objectstore.ErrDenied),
	}
	forEachMode(t, func(t *testing.T, mode config.StoreReplication) {
		for name, begin := range troubles {
			t.Run(name, func(t *testing.T) {
				r := newRackScene(t, 1, 3, mode, lightLoad)
				usual, healthy := r.percentile(50), *r.c.Objects
				begin(r.c.Objects)
				r.measure(20 * time.Second)
				t.Log(&r.rackCounts)
				r.expectOrderly()
				if r.percentile(100) > usual+2*time.Second || r.crossings() < 1.2+r.directCopies()/4 {
					t.Error(&r.rackCounts)
				}
				r.c.Objects.Down, r.c.Objects.Latency, r.c.Objects.Before = false, healthy.Latency, nil
				r.awaitStore(time.Minute)
				r.finish()
			})
		}
	})
}

// TestStoreReplicationKeepsOrder: while the network works, nothing that happens in the store or to the config may make a
// follower reject an append.
func TestStoreReplicationKeepsOrder(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Seeds(t, 2, 20, func(t *testing.T, seed uint64) {
		r := newRackScene(t, seed, 3, config.StoreAll, lightLoad)
		c := r.c
		c.Objects.Latency = 200 * time.Millisecond // downloads overtake each other
		for round := range 6 {
			if round%2 == 0 {
				c.After(time.Duration(c.Rand.IntN(3000))*time.Millisecond, func() {
					for _, key := range StoredKeys(c.Objects.At(ObjectStoreURL), objectstore.TransitDir) {
						c.tamper(c.Objects.At(ObjectStoreURL), key)
					}
				})
			} else {
				r.SetConfigs("t", config.ObjectStoreReplication+"=none")
				r.SetConfigs("t", config.ObjectStoreReplication+"="+[]string{"one", "all"}[c.Rand.IntN(2)])
				r.expectOrderly()
			}
			r.measure(15 * time.Second)
			r.expectOrderly()
		}
		r.finish()
	})
}

// TestStoreReplicationProbesDirectly: Raft repeats a probe after each heartbeat, and so would upload it several times.
func TestStoreReplicationProbesDirectly(t *testing.T) {
	suite.Require(t, suite.Integration)
	r := newRackScene(t, 1, 3, config.StoreAll, lightLoad)
	r.delayNext = time.Second // the follower rejects the appends after it
	r.measure(5 * time.Second)
	if r.rejected == 0 || r.storedAgain > 0 || r.failed > 0 {
		t.Error(&r.rackCounts)
	}
	r.awaitStore(time.Minute)
	r.finish()
}

func TestStoreReplicationFollowsChanges(t *testing.T) {
	changes := map[string]func(r *rackScene, leader *Node, followers []*Node){
		"transfer": func(r *rackScene, _ *Node, followers []*Node) {
			for _, to := range followers { // in mode one, exactly one of them is behind
				r.Await("the transfer", func() bool { return r.c.TransferTo(to, r.partition().Group) })
				r.c.RunFor(3 * time.Second)
			}
		},
		"death": func(r *rackScene, leader *Node, _ []*Node) {
			leader.Crash()
			r.c.RunFor(5 * time.Second)
			if n := r.metric("chronik_partitions_led"); n != 1 || r.snapshots > 0 {
				r.t.Errorf("%v leaders; %v", n, &r.rackCounts)
			}
			leader.Start()
		},
		"reassignment": func(r *rackScene, _ *Node, _ []*Node) {
			target := []int32{1, 2, 3}
			if slices.Contains(r.partition().Replicas, 1) {
				target[0] = 4
			}
			req := &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 5000, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
				{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: target}}}}}
			r.Ask(r.client.AnyBroker, req, func(resp kmsg.Response) bool { return resp.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode == 0 })
			r.Await("the reassignment", func() bool {
				return r.partition().Target == nil && slices.Contains(r.partition().Replicas, kafka.NodeID(target[0]))
			})
		},
	}
	forEachMode(t, func(t *testing.T, mode config.StoreReplication) {
		for name, change := range changes {
			t.Run(name, func(t *testing.T) {
				r := newRackScene(t, 1, 4, mode, lightLoad)
				r.measure(0)
				leader, followers := r.replicas()
				change(r, leader, followers)
				t.Log(&r.rackCounts)
				if refusedFor := time.Duration(r.failed) * lightLoad.every; max(refusedFor, r.percentile(100)) > 2*time.Second {
					t.Error(&r.rackCounts)
				}
				r.awaitStore(time.Minute)
				r.measure(3 * time.Second)
				r.expectOrderly()
				r.finish()
			})
		}
	})
}
