//go:build e2e

package actortest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
	"chronik/actors/peerlink/transit"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// newModeOne returns a scene in the mode one, with the follower that gets its appends directly, and the other one.
func newModeOne(t *testing.T) (r *rackScene, direct, indirect *Node) {
	suite.Require(t, suite.Integration)
	r = newRackScene(t, 1, 3, config.StoreOne, lightLoad)
	_, followers := r.replicas()
	if r.throughStore(followers[0]) {
		return r, followers[1], followers[0]
	}
	return r, followers[0], followers[1]
}

// throughStore runs for a second, and reports whether the network has brought a follower little of what was produced.
func (r *rackScene) throughStore(follower *Node) bool {
	received, count := 0, r.c.Net.OnFrame
	r.c.Net.OnFrame = func(from, to int, frame []byte) {
		count(from, to, frame)
		if to == follower.ID {
			received += len(frame)
		}
	}
	r.measure(time.Second)
	r.c.Net.OnFrame = count
	return received < r.produced/2
}

// TestModeOneAvoidsASlowFollower: commits wait for it only briefly, and it then gets its appends through the store.
func TestModeOneAvoidsASlowFollower(t *testing.T) {
	for name, slowDown := range map[string]func(*Node){
		"stalled disk": func(n *Node) { n.SlowSyncs(time.Second) },
		"slow disk":    func(n *Node) { n.SlowSyncs(20 * time.Millisecond) },
		"slow network": func(n *Node) { n.SlowLinks(120 * time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			r, direct, _ := newModeOne(t)
			slowDown(direct)
			r.measure(8 * time.Second)
			if r.failed > 0 || r.percentile(100) > 350*time.Millisecond {
				t.Error(&r.rackCounts)
			}
			if !r.throughStore(direct) {
				t.Errorf("the slow follower is still direct: %v", &r.rackCounts)
			}
			r.measure(10 * time.Second)
			if r.percentile(100) > 20*time.Millisecond {
				t.Error(&r.rackCounts)
			}
		})
	}
}

// TestModeOneSavesDespiteStalls: cloud volumes stall now and then.
func TestModeOneSavesDespiteStalls(t *testing.T) {
	r, direct, indirect := newModeOne(t)
	leader, _ := r.replicas()
	stall := func(at time.Duration, nodes ...*Node) {
		for _, n := range nodes {
			r.c.After(at, func() { n.SlowSyncs(250 * time.Millisecond) })
			r.c.After(at+250*time.Millisecond, func() { n.SlowSyncs(0) })
		}
	}
	stall(time.Second, leader)
	r.measure(3 * time.Second)
	if n := r.metric("chronik_transit_fallbacks_total"); n > 0 {
		t.Errorf("the leader's own disk has caused %v fallbacks", n)
	}
	for i := range time.Duration(15) {
		stall(i*8*time.Second, direct, indirect)
	}
	r.measure(2 * time.Minute)
	if r.crossings() > 1.4 {
		t.Error(&r.rackCounts)
	}
}

func TestModeOneOutlastsTheDirectFollower(t *testing.T) {
	r, direct, _ := newModeOne(t)
	direct.Crash()
	r.measure(3 * time.Second)
	r.expectOrderly()
	if r.percentile(100) > 250*time.Millisecond {
		t.Error(&r.rackCounts)
	}
}

func TestModeOneKeepsMinInSyncDirect(t *testing.T) {
	r, _, _ := newModeOne(t)
	r.SetConfigs("t", "min.insync.replicas=3")
	r.measure(time.Second)
	puts := r.c.Objects.Requests[objectstore.OpPut]
	r.measure(10 * time.Second)
	if r.c.Objects.Requests[objectstore.OpPut] > puts+1 || r.percentile(100) > 20*time.Millisecond { // a claim may be renewed
		t.Error(&r.rackCounts)
	}
}

func TestModeOneCountsAFollowerInTheLeadersRack(t *testing.T) {
	r, direct, indirect := newModeOne(t)
	leader, _ := r.replicas()
	indirect.Crash()
	indirect.Settings.Rack = leader.Settings.Rack
	indirect.Start()
	r.Await("the other rack to get its appends through the store", func() bool { return r.throughStore(direct) })
	if r.throughStore(indirect) || r.percentile(100) > 20*time.Millisecond {
		t.Error(&r.rackCounts)
	}
}

// TestModeOneServesTheReadersRack: a consumer at the end of the log is always ahead of the follower that uses the store. It
// is sent there all the same, and that follower then becomes the direct one.
func TestModeOneServesTheReadersRack(t *testing.T) {
	r, direct, indirect := newModeOne(t)
	leader, _ := r.replicas()
	consumer := r.c.NewClient("consumer")
	consumer.MoveToRack((indirect.ID - 1) % racks)
	fetch := func(from *Node, offset int64) kmsg.FetchResponseTopicPartition {
		resp, err := consumer.Await(KafkaAddr(from.ID), fetchFrom("t", offset, 500))
		if err != nil {
			t.Fatal(err)
		}
		return resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	}
	offset := int64(r.acked)
	p := fetch(leader, offset)
	if p.PreferredReadReplica < 0 && len(p.RecordBatches) == 0 {
		p = fetch(leader, offset)
	}
	if int(p.PreferredReadReplica) != indirect.ID {
		t.Fatalf("the leader answered with %d bytes and replica %d", len(p.RecordBatches), p.PreferredReadReplica)
	}
	for range 8 {
		if p := fetch(indirect, offset); p.ErrorCode != 0 || p.PreferredReadReplica >= 0 {
			t.Fatalf("the follower answered %+v", p)
		}
		r.measure(time.Second)
		if r.percentile(100) > 20*time.Millisecond {
			t.Error(&r.rackCounts)
		}
	}
	if r.throughStore(indirect) || !r.throughStore(direct) {
		t.Error("the follower with a reader has not become the direct one")
	}
}

// TestQuietPartitionStaysDirect: its appends would keep the group awake.
func TestQuietPartitionStaysDirect(t *testing.T) {
	suite.Require(t, suite.Integration)
	r := newRackScene(t, 1, 3, config.StoreAll, lightLoad)
	r.batch = batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli())}})
	r.measure(10 * time.Second)
	r.measure(10 * time.Second)
	if r.percentile(100) > 20*time.Millisecond {
		t.Error(&r.rackCounts)
	}
}

// TestLinksReturnToTheStoreTogether: neither link has enough traffic alone.
func TestLinksReturnToTheStoreTogether(t *testing.T) {
	suite.Require(t, suite.Integration)
	r := newRackScene(t, 1, 3, config.StoreAll, rackLoad{batchBytes: 2000, every: 20 * time.Millisecond, sizes: transit.Sizes{Object: 37_000}})
	_, followers := r.replicas()
	followers[0].Crash()
	r.measure(20 * time.Second)
	followers[0].Start()
	r.measure(15 * time.Second)
	r.measure(5 * time.Second)
	if r.crossings() > 0.2 {
		t.Error(&r.rackCounts)
	}
}

// TestModeAllDrainsABacklog has a producer that waits for each response, as Kafka Connect does. Through the store, its
// backlog would take five minutes.
func TestModeAllDrainsABacklog(t *testing.T) {
	suite.Require(t, suite.Integration)
	r := newRackScene(t, 1, 3, config.StoreAll, lightLoad)
	leader, _ := r.replicas()
	producer, left := r.c.NewClient("backlog"), 600
	full := batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Value: make([]byte, 16_000)}})
	var send func()
	send = func() {
		producer.Ask(KafkaAddr(leader.ID), produceRequest("t", 0, full), func(resp kmsg.Response, err error) {
			if err != nil || resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				r.c.Fail("the backlog was refused: %v, %+v", err, resp)
			}
			if left--; left > 0 {
				r.c.After(10*time.Millisecond, send) // its distance
			}
		})
	}
	send()
	if !r.c.RunUntil(85*time.Second, func() bool { return left == 0 }) {
		t.Fatalf("%d batches are left", left)
	}
	if n := r.metric("chronik_transit_fallbacks_total"); n != 1 {
		t.Errorf("%v fallbacks, though only one follower has to leave the store", n)
	}
	if counted := r.metric(`chronik_transit_direct_bytes_total{cause="producer_waits"}`); counted < 400*16_000 {
		t.Errorf("%v bytes counted", counted)
	}
	r.awaitStore(65 * time.Second)
}
