//go:build e2e

package simtest

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// newRemoteBench returns a tiered partition whose segments have one batch of 1,000 bytes each.
func newRemoteBench(t *testing.T, nodes int, localBytes string) *bench {
	b := newBench(t, rig.Options{Nodes: nodes, ObjectStore: true, FlushBytes: 700, KeepBytes: 1,
		Configs: map[string]string{"remote.storage.enable": "true", "local.retention.bytes": localBytes},
		Broker: func(c *config.Broker) {
			c.TopicDefaults.SegmentBytes, c.Tiering.TaskInterval = 1500, 500*time.Millisecond
		}})
	t.Cleanup(b.EndJobs)
	return b
}

// remoteBatches does what a Fetch does with an offset that must be remote.
func (b *bench) remoteBatches(m *rig.Machine, f *message.Fetch) *message.ColdRead {
	b.t.Helper()
	plan := b.fetch(m, f).Wait()
	if plan.Remote == nil {
		b.t.Fatalf("offset %d: %+v", f.Offset, plan)
	}
	rig.Ask[message.RemoteReady](m, m.Actors.RemoteReader, func(to message.ReplyTo) any {
		return &message.AwaitRemote{ReplyTo: to, Range: *plan.Remote, Wait: time.Minute}
	}).Within(2 * time.Minute)
	return rig.Ask[message.ColdRead](m, m.Actors.RemoteReader, func(to message.ReplyTo) any {
		return &message.ReadRemote{ReplyTo: to, Range: *plan.Remote, MaxBytes: f.MaxBytes, MinOne: true}
	}).Wait()
}

// TestOffsetsAcrossTheSeam compares ListOffsets and leader epochs with the records, whose timestamps are out of order.
func TestOffsetsAcrossTheSeam(t *testing.T) {
	b := newRemoteBench(t, 3, "3000")
	equal(t, "the last tiered offset of an empty log", b.list(b.leader(), -5).Offset, -1)
	equal(t, "its first pending offset", b.list(b.leader(), -6).Offset, 0)
	var times []int64
	var epochs []kafka.LeaderEpoch
	now, order := int64(b.stamp()), rand.New(rand.NewPCG(1, 1)).Perm(40)
	for i, rank := range order {
		if i == 10 || i == 20 {
			b.elect(b.follower())
		}
		times = append(times, now-1000+int64(rank))
		b.put(b.at(kafka.Timestamp(times[i]), nil, string(make([]byte, 1000))))
		epochs = append(epochs, b.describe(b.leader()).LeaderEpoch)
	}
	b.RunFor(3 * time.Second)
	m := b.leader()
	expect := func(asked int64, offset int) {
		t.Helper()
		r := b.list(m, asked)
		if r.Reason != kerror.None || int(r.Offset) != offset || r.LeaderEpoch != epochs[offset] {
			t.Errorf("ListOffsets(%d): %+v, want offset %d of epoch %d", asked, r, offset, epochs[offset])
		}
	}
	expect(-4, 37)
	expect(-5, 38)
	expect(-6, 39)
	equal(t, "the end of the first epoch", b.epochEnd(m, epochs[0]).EndOffset, 10)
	for _, start := range []int{0, 5, 19, 33} {
		b.deleteBefore(kafka.Offset(start))
		expect(-2, start)
		newest := start
		for i := start; i < len(times); i++ {
			if i == start || times[i] > times[newest] {
				newest = i
				expect(times[i], i)
			}
		}
		expect(-3, newest)
		equal(t, "the offset of a later time", b.list(m, times[newest]+1).Offset, -1)
	}
}

// heldSearch is a segment reader that keeps a search for later.
type heldSearch struct{ m *message.FindTimestamp }

func (h *heldSearch) Receive(ctx actor.Context) {
	if m, ok := ctx.Message().(*message.FindTimestamp); ok {
		h.m = m
	}
}

// TestSearchWhileTheSegmentIsDeleted: a search that finds its segment gone continues in the object store.
func TestSearchWhileTheSegmentIsDeleted(t *testing.T) {
	b := newRemoteBench(t, 1, "1")
	m := b.leader()
	b.Objects.Down = true
	for range 4 {
		b.put(b.filler(1000))
	}
	b.RunFor(time.Second)
	reader := m.Actors.SegmentReader
	var held heldSearch
	runtime := m.Actors.Runtime
	m.Actors.SegmentReader = runtime.System.Root.Spawn(runtime.Props(actors.KindSegmentReader, func() actor.Actor {
		return &held
	}))
	asked := rig.Ask[message.ListOffsetsReply](m, m.PID(rig.Group), func(to message.ReplyTo) any {
		return &message.ListOffsets{ReplyTo: to, Timestamp: 1, LeaderEpoch: kafka.NoLeaderEpoch}
	})
	b.RunFor(time.Second)
	m.Actors.SegmentReader, b.Objects.Down = reader, false
	b.RunFor(time.Minute)
	equal(t, "the local start", b.list(m, -4).Offset, 3)
	m.Send(reader, held.m)
	equal(t, "the offset", asked.Wait().Offset, 0)
}

func TestRemoteReadsInAnOutage(t *testing.T) {
	b := newRemoteBench(t, 3, "1")
	first := b.filler(1000)
	b.put(bytes.Clone(first))
	for range 5 {
		b.put(b.filler(1000))
	}
	b.RunFor(3 * time.Second)
	m, f := b.follower(), fetchOf(0)
	f.Follower, b.Objects.Down = true, true
	if r := b.remoteBatches(m, f); r.Err == nil {
		t.Errorf("a read in the outage: %+v", r)
	}
	equal(t, "a search in the outage", b.list(b.leader(), 1).Reason, kerror.KafkaStorageError)
	b.Objects.Down = false
	b.RunFor(time.Minute)
	r := b.remoteBatches(m, f)
	if r.Err != nil || !bytes.Equal(r.Batches[0][batch.HeaderSize:], first[batch.HeaderSize:]) {
		t.Errorf("a read after it: %+v", r)
	}
	b.leader().Actors.RemoteReader = nil
	equal(t, "a fetch on a node without a store", b.fetch(b.leader(), f).Wait().Reason, kerror.KafkaStorageError)
	equal(t, "a search there", b.list(b.leader(), 1).Reason, kerror.KafkaStorageError)
}
