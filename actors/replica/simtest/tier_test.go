//go:build e2e

package simtest

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// tierRig is a partition whose segments hold one batch of fill each.
type tierRig struct {
	*bench
	end kafka.Offset
}

func tierConfigs(pairs ...string) map[string]string {
	m := map[string]string{"remote.storage.enable": "true"}
	for i := 0; i < len(pairs); i += 2 {
		m[pairs[i]] = pairs[i+1]
	}
	return m
}

func newTierRig(t *testing.T, nodes int, configs map[string]string, more ...func(*config.Broker)) *tierRig {
	b := newBench(t, rig.Options{Nodes: nodes, ObjectStore: true, Configs: configs, FlushBytes: 700, KeepBytes: 1,
		Broker: func(c *config.Broker) {
			c.TopicDefaults.SegmentBytes, c.Tiering.TaskInterval = 1500, 500*time.Millisecond
			for _, f := range more {
				f(c)
			}
		}})
	t.Cleanup(b.EndJobs)
	return &tierRig{bench: b}
}

func (r *tierRig) fill(batches int) {
	for range batches {
		r.put(r.filler(1000))
		r.end++
	}
	r.RunFor(2 * time.Second)
}

func (r *tierRig) state(m *rig.Machine) (tier.State, int64) {
	r.t.Helper()
	d := rig.Ask[message.TierDescribed](m, m.PID(rig.Group), func(to message.ReplyTo) any {
		return &message.DescribeTier{ReplyTo: to}
	}).Wait()
	if d == nil {
		r.t.Fatalf("node %d does not describe its objects (%v)", m.ID, r.Violation)
	}
	return d.State.Value(), d.LogStart
}

// firstLocal returns the first offset that a node serves without the store.
func (r *tierRig) firstLocal(m *rig.Machine) kafka.Offset {
	r.t.Helper()
	o := r.describe(m).LogStart
	for ; o < r.end; o++ {
		f := fetchOf(o)
		f.Follower = true
		if reply := r.fetch(m, f).Wait(); (reply.Cold != nil && reply.Cold.Base <= int64(o)) ||
			len(reply.Batches) > 0 {
			break
		}
	}
	return o
}

// check wants every offset from the log start on in the node's objects or on its disk.
func (r *tierRig) check(m *rig.Machine) {
	r.t.Helper()
	s, start := r.state(m)
	next := kafka.Offset(start)
	err := actortest.EachTiered(r.Objects.At(actortest.ObjectStoreURL), &s, start, func(b []byte) {
		if h, _ := batch.ParseHeader(b); h.BaseOffset <= next {
			next = max(next, h.NextOffset())
		}
	})
	if local := r.firstLocal(m); err != nil || next < local {
		r.t.Fatalf("node %d: objects reach offset %d, the disk begins at %d (%v)", m.ID, next, local, err)
	}
	values, _ := r.all(m, next)
	equal(r.t, "the end of the log", next+kafka.Offset(len(values)), r.end)
}

func TestTierUploadsAndDeletesLocally(t *testing.T) {
	r := newTierRig(t, 3, tierConfigs("local.retention.bytes", "3000"))
	behind := r.follower()
	behind.Crash(1)
	r.fill(60)
	behind.Start()
	r.RunFor(3 * time.Second)
	r.elect(behind)
	r.fill(2)
	for _, m := range r.Machines {
		m.Crash(0)
		m.Start()
	}
	r.leader()
	r.RunFor(time.Second)
	for _, m := range r.Machines {
		r.check(m)
		s, start := r.state(m)
		equal(t, "the log start", start, 0)
		equal(t, "the tiered offset", s.End, 61)
		equal(t, "the first local offset", r.firstLocal(m), 59)
		equal(t, "the number of rows", len(s.Objects), 1+3+12)
	}
	equal(t, "the number of uploads", r.Objects.Requests[objectstore.OpPut], 61+3)
}

func TestTierOutage(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs("local.retention.bytes", "1"))
	m := r.leader()
	r.fill(4)
	r.Objects.Down = true
	r.fill(10)
	r.RunFor(10 * time.Second)
	equal(t, "the first local offset in the outage", r.firstLocal(m), 3)
	equal(t, "the lag", m.Actors.Tiered.LagSegments.Load(), 10)
	if r.Objects.Faults > 12*2+1 {
		t.Errorf("%d attempts in 12 seconds", r.Objects.Faults)
	}
	r.Objects.Down = false
	r.RunFor(5 * time.Second)
	equal(t, "the first local offset after it", r.firstLocal(m), 13)
	equal(t, "the lag", m.Actors.Tiered.LagBytes.Load(), 0)
	r.check(m)
}

func TestTierCopyRate(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs(), func(c *config.Broker) { c.Tiering.CopyRate = 100_000 })
	for range 21 {
		r.put(r.filler(100_000))
	}
	r.RunFor(5 * time.Second)
	if s, _ := r.state(r.leader()); s.End < 12 || s.End > 16 { // a burst of ten, and one a second
		t.Errorf("%d segments were uploaded in 5 seconds", s.End)
	}
}

func TestTierRetentionByTime(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs("local.retention.ms", "5000", "retention.ms", "30000"))
	m := r.leader()
	r.fill(25)
	equal(t, "the first local offset", r.firstLocal(m), 0)
	r.RunFor(10 * time.Second)
	r.fill(25)
	equal(t, "the first local offset", r.firstLocal(m), 25)
	r.RunFor(20 * time.Second)
	_, start := r.state(m)
	equal(t, "the log start, within a page", start, 25)
	equal(t, "the first local offset", r.firstLocal(m), 50) // the open segment too
	r.check(m)
	r.RunFor(15 * time.Second)
	s, start := r.state(m)
	equal(t, "the log start", start, 50)
	equal(t, "the number of rows", len(s.Objects), 0)
	r.fill(3)
	r.check(m)
}

func TestTierRetentionBySizeAndDeleteRecords(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs("local.retention.bytes", "5000"))
	m, size := r.leader(), len(r.filler(1000))
	r.fill(60)
	r.Configure(tierConfigs("local.retention.bytes", "5000", "retention.bytes", fmt.Sprint(38*size)))
	r.RunFor(2 * time.Second)
	_, start := r.state(m)
	equal(t, "the log start", start, 22)
	equal(t, "the remote size", m.Actors.Tiered.Bytes.Load(), int64(37*size))
	equal(t, "the low watermark", r.deleteBefore(40).LogStart, 40)
	r.RunFor(time.Second)
	s, _ := r.state(m)
	equal(t, "the first row", [2]int64{s.Objects[0].Base, s.Objects[0].Next}, [2]int64{40, 41})
	r.check(m)
}

func TestTierOffAndOn(t *testing.T) {
	on := tierConfigs("local.retention.bytes", "1")
	off := map[string]string{"remote.log.delete.on.disable": "true"}
	r := newTierRig(t, 3, on)
	r.fill(5)
	r.Configure(tierConfigs("remote.log.copy.disable", "true"))
	r.fill(5)
	s, start := r.state(r.leader())
	equal(t, "the tiered offset and log start without uploads", [2]int64{s.End, start}, [2]int64{4, 0})

	r.Configure(off)
	r.RunFor(time.Second)
	stale := r.follower()
	staleImage := stale.Actors.View.Image()
	s, start = r.state(stale)
	equal(t, "the generation, rows and log start", [3]int64{int64(s.Generation), int64(len(s.Objects)), start},
		[3]int64{1, 0, 4})

	r.Configure(on)
	r.fill(3)
	stale.Actors.View.Publish(staleImage)
	r.elect(stale)
	r.RunFor(2 * time.Second)
	for _, m := range r.Machines {
		s, start = r.state(m)
		equal(t, "the generation, tiered offset and log start under a leader with stale metadata",
			[3]int64{int64(s.Generation), s.End, start}, [3]int64{1, 12, 4})
		r.check(m)
	}
}

// TestTierWaitsForTransactions: an object must name the aborted transactions that end after it.
func TestTierWaitsForTransactions(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs("local.retention.bytes", "1"))
	a := newAccount(r.bench)
	a.data(7, "key", 1)
	r.fill(5)
	s, _ := r.state(r.leader())
	equal(t, "the tiered offset with an open transaction", s.End, 0)
	a.finish(7, false) // too small to be flushed by itself
	r.RunFor(2 * time.Second)
	s, _ = r.state(r.leader())
	if s.End == 0 {
		t.Fatal("nothing was uploaded after the transaction")
	}
	bare, err := remote.FromBatches(0, s.Objects[0].Next, r.batchesOf(s.Objects[0]),
		[]segment.AbortedTxn{{Producer: 7, Last: 6, Stable: 7}})
	if err != nil || bare.Object.Hash != s.Objects[0].Hash {
		t.Errorf("the first object does not name the aborted transaction (%v)", err)
	}
}

func (r *tierRig) batchesOf(o remote.Object) (all [][]byte) {
	r.t.Helper()
	if err := actortest.EachTiered(r.Objects.At(actortest.ObjectStoreURL), &tier.State{Objects: []remote.Object{o}}, 0,
		func(b []byte) { all = append(all, b) }); err != nil {
		r.t.Fatal(err)
	}
	return all
}

func TestTierNodeWithoutStoreKeepsSegments(t *testing.T) {
	r := newTierRig(t, 3, tierConfigs("local.retention.bytes", "1"))
	m := r.follower()
	m.Crash(1)
	m.Settings.ObjectStore = ""
	m.Start()
	r.RunFor(time.Second)
	r.fill(20)
	equal(t, "the leader's first local offset", r.firstLocal(r.leader()), 19)
	r.elect(m)
	r.fill(5)
	equal(t, "the first local offset without a store", r.firstLocal(m), 0)
	for _, m := range r.Machines {
		r.check(m)
	}
}

// TestTierMakesRoomOnAFullDisk: uploads free a disk that has no room for a flush.
func TestTierMakesRoomOnAFullDisk(t *testing.T) {
	r := &tierRig{bench: newBench(t, rig.Options{ObjectStore: true, FlushBytes: 700,
		Configs: tierConfigs("local.retention.bytes", "1", "segment.bytes", "1048576"),
		WAL:     wal.Options{FileSize: 16 << 20, FirstFile: 16 << 20, LargeEntry: 1 << 20},
		Broker:  func(c *config.Broker) { c.Tiering.TaskInterval = time.Second }})}
	defer r.EndJobs()
	m := r.leader()
	r.Objects.Down = true
	for i := range 6 {
		if i == 5 { // it fits into the log, whose files exist, but into no segment
			r.RunFor(time.Second)
			m.Disk.Capacity = m.Disk.Used() + 10_000
		}
		r.put(r.filler(600_000))
		r.end++
	}
	r.RunFor(time.Second)
	equal(t, "the segments that wait", m.Actors.Tiered.LagSegments.Load(), 4)
	r.Objects.Down = false
	r.RunFor(10 * time.Second)
	equal(t, "the first local offset", r.firstLocal(m), 5)
	r.check(m)
}

// TestTierMissingPage: retention passes a page that is gone.
func TestTierMissingPage(t *testing.T) {
	configs := tierConfigs("local.retention.bytes", "1")
	r := newTierRig(t, 1, configs)
	r.fill(20)
	s, _ := r.state(r.leader())
	if err := r.Objects.At(actortest.ObjectStoreURL).Delete(context.Background(), s.Objects[1].Key); err != nil {
		t.Fatal(err)
	}
	configs = maps.Clone(configs)
	configs["retention.bytes"] = "2000"
	r.Configure(configs)
	r.RunFor(3 * time.Second)
	_, start := r.state(r.leader())
	equal(t, "the log start", start, 18)
}

// TestTierCopyLeavesNoGap: the leader uploads and deletes segments between its snapshot and the follower's first
// request. The follower gets no entries afterwards, so its snapshot must know the objects.
func TestTierCopyLeavesNoGap(t *testing.T) {
	r := newTierRig(t, 3, tierConfigs("local.retention.bytes", "1"))
	behind, leader := r.follower(), r.leader()
	behind.Crash(1)
	r.Objects.Down = true
	r.fill(30)
	var held *message.SegmentRequest
	r.Drop = func(_, to int, m any) bool {
		if request, ok := m.(*message.SegmentRequest); ok && held == nil {
			held = new(*request)
			return true
		}
		raft, ok := m.(*message.RaftMessage)
		return ok && held != nil && to == behind.ID && (len(raft.Msg.Entries) > 0 || raft.Msg.Snapshot != nil)
	}
	behind.Start()
	r.RunUntil(5*time.Second, func() bool { return held != nil })
	r.Objects.Down = false
	r.RunFor(5 * time.Second)
	equal(t, "the leader's first local offset", r.firstLocal(leader), 29)
	held.From = behind.Replica
	leader.Send(leader.PID(rig.Group), held)
	r.RunFor(time.Second)
	if r.describe(behind).LogEnd > 0 {
		r.check(behind)
	}
	r.Drop = nil
	r.RunFor(20 * time.Second)
	r.check(behind)
}

// TestTierUploadsAgain: objects and a page vanish or rot while their segments are still local.
func TestTierUploadsAgain(t *testing.T) {
	r := newTierRig(t, 1, tierConfigs())
	r.fill(40)
	s, _ := r.state(r.leader())
	store, n := r.Objects.At(actortest.ObjectStoreURL), 0
	err := objectstore.Walk(t.Context(), store, "", func(o objectstore.Object) error {
		n++
		switch b, _ := store.Get(t.Context(), o.Key, o.Size); {
		case o.Key == s.Objects[2].Key:
		case o.Key == s.Objects[1].Key, n%3 == 0:
			return store.Delete(t.Context(), o.Key)
		case n%3 == 1:
			b[100] ^= 1
			return store.Put(t.Context(), o.Key, o.Size, strings.NewReader(string(b)))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Configure(tierConfigs("local.retention.bytes", "1"))
	r.RunFor(10 * time.Second)
	equal(t, "the first local offset", r.firstLocal(r.leader()), 39)
	r.check(r.leader())
}
