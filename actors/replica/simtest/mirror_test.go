//go:build e2e

package simtest

import (
	"math"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal/segment"
)

func TestMirrorIsReadOnly(t *testing.T) {
	b := newMirrorBench(t, rig.Options{Nodes: 3, Configs: map[string]string{"retention.ms": "1000"}})
	b.mirror(kerror.None, stored(0, 3, b.values("a")), stored(1, 3, b.inTransaction(1, 0)))
	b.refused(kerror.PolicyViolation, b.values("b"))
	equal(t, "DeleteRecords", b.deleteBefore(1).Reason, kerror.PolicyViolation)
	b.put(b.commitMarker(1)) // of a local producer with the same id
	b.RunFor(11 * time.Minute)
	equal(t, "resting", b.leader().Resting(rig.Group), true)
	p := b.position()
	same(t, "start, stable and end", []kafka.Offset{p.Start, p.Stable, p.End}, []kafka.Offset{0, 1, 2})
	b.enter(cluster.Promoted)
	b.RunFor(11 * time.Minute)
	equal(t, "the log start after the promotion", b.position().Start, 3)
}

func TestMirrorRefusesInvalidBatches(t *testing.T) {
	b := newMirrorBench(t, rig.Options{})
	good := stored(5, 0, b.values("a", "b"))
	equal(t, "the end", b.mirror(kerror.CorruptMessage, good, good).Next, 7)
	for _, raw := range [][]byte{nil, good[:70], stored(6, 0, good), stored(-1, 0, good), stored(math.MaxInt64, 0, good),
		stored(7, math.MaxInt32, good), append(stored(7, 0, good), 0)} {
		equal(t, "the end", b.mirror(kerror.CorruptMessage, raw).Next, 7)
	}
	equal(t, "a request that follows a refused one",
		b.offer(message.AppendMirrored{From: 9}, stored(9, 0, good)).Wait().Reason, kerror.OffsetOutOfRange)
	values, _ := b.all(b.leader(), 5)
	same(t, "values", values, []string{"a", "b"})
}

func TestMirrorLeadsAboveSourceEpochs(t *testing.T) {
	b := newMirrorBench(t, rig.Options{Nodes: 3})
	l := b.leader()
	equal(t, "the first epoch", b.describe(l).LeaderEpoch, 100_001)
	raw := stored(0, 100_001, b.values("a"))
	b.mirror(kerror.NotLeaderOrFollower, raw)
	b.mirror(kerror.None, raw)
	equal(t, "the epoch after the source's has caught up", b.describe(l).LeaderEpoch, 200_002)
	b.RunFor(10 * time.Minute)
	b.meta.Term = 500_000
	b.enter(cluster.Mirroring)
	equal(t, "the reported epoch", l.MirrorLeads.Epoch, 500_001)
	b.elect(b.follower())
	equal(t, "the former leader leads", l.MirrorLeads.Leading, false)
}

func TestMirrorPositionIsDurable(t *testing.T) {
	b := newMirrorBench(t, rig.Options{Nodes: 3})
	raw := stored(4, 2, b.values("a"))
	b.offer(message.AppendMirrored{SkipTo: 9, Synced: 77}, raw).Wait()
	b.offer(message.AppendMirrored{Stop: "truncated"}).Wait()
	b.restart()
	p := b.mirror(kerror.PolicyViolation, stored(9, 2, raw))
	if p.End != 9 || p.LastEnd != 5 || p.LastEpoch != 2 || p.LastCRC != headerOf(raw).CRC || p.Synced != 77 || p.Stopped != "truncated" {
		t.Errorf("position %+v", p)
	}
}

func TestMirrorStopsAtMissedMarker(t *testing.T) {
	b := newMirrorBench(t, rig.Options{})
	p := b.mirror(kerror.PolicyViolation, stored(0, 0, b.inTransaction(1, 0)), stored(1, 0, emptied(b.commitMarker(1))))
	equal(t, "stopped", p.Stopped != "", true)
}

// TestMirrorPassesPurgedMarkers: the source has deleted the markers of transactions that are open in the mirror.
func TestMirrorPassesPurgedMarkers(t *testing.T) {
	b := newMirrorBench(t, rig.Options{})
	b.mirror(kerror.None, stored(0, 3, b.inTransaction(1, 0)), stored(1, 3, b.inTransaction(2, 0)))
	a := b.offer(message.AppendMirrored{From: 2, LogStart: 3}, stored(3, 4, b.values("a"))).Wait()
	equal(t, "with one offset for two markers", a.Reason, kerror.InvalidTxnState)
	a = b.offer(message.AppendMirrored{From: 2, LogStart: 9}, stored(9, 4, b.inTransaction(2, 5)), stored(10, 4, b.commitMarker(2))).Wait()
	equal(t, "the result", a.Reason, kerror.None)
	b.restart()
	p := b.position()
	same(t, "start, stable, end", []kafka.Offset{p.Start, p.Stable, p.End}, []kafka.Offset{9, 11, 11})
	equal(t, "stopped", p.Stopped, "")
	fetch := fetchOf(9)
	fetch.ReadCommitted = true
	reply, got := b.batches(b.leader(), fetch)
	equal(t, "batches", len(got), 2)
	equal(t, "aborted", len(reply.Aborted), 0)
}

// TestMirrorConfinesGaps: neither a log start above 0 nor a compacted history makes later segments compacted ones.
func TestMirrorConfinesGaps(t *testing.T) {
	b := newMirrorBench(t, rig.Options{})
	segments := func() (bases []int64, compacted []bool) {
		b.flush(b.leader())
		all, err := segment.OpenSegments(b.leader().Disk.Kill(), rig.DataDir+"/segments", nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range all.Groups()[rig.Group].Segments {
			bases, compacted = append(bases, s.Base), append(compacted, s.Compacted)
		}
		return bases, compacted
	}
	a := b.offer(message.AppendMirrored{LogStart: 101}, stored(100, 0, b.values("a", "b"))).Wait()
	equal(t, "the log start", a.Position.Start, 101)
	_, compacted := segments()
	same(t, "compacted", compacted, []bool{false})
	b.mirror(kerror.None, stored(110, 0, b.values("c")))
	for o := kafka.Offset(111); o < 113; o++ {
		b.offer(message.AppendMirrored{From: o, SourceEnd: 113}, stored(o, 0, b.values("d"))).Wait()
	}
	bases, compacted := segments()
	same(t, "bases", bases, []int64{100, 112})
	same(t, "compacted", compacted, []bool{true, false})
}

func TestCompactedMirrorKeepsItsLastBatch(t *testing.T) {
	b := newMirrorBench(t, rig.Options{KeepBytes: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
	b.mirror(kerror.None, stored(5, 0, emptied(b.values("a"))))
	b.enter(cluster.Promoting)
	b.RunFor(time.Minute)
	equal(t, "compactions", b.Invariants.Compactions, 1)
	_, got := b.batches(b.leader(), fetchOf(0))
	equal(t, "batches that lead a consumer to the end", len(got), 1)
}

func TestMirrorCompactionAwaitsConfigs(t *testing.T) {
	for policy, want := range map[string][]string{"delete": {"old", "new", "x"}, "compact": {"new", "x"}} {
		b := newMirrorBench(t, rig.Options{KeepBytes: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
		keyed := func(value string) []byte {
			return batch.Build(batch.Params{}, []batch.Record{{Timestamp: b.stamp(), Key: []byte("k"), Value: []byte(value)}})
		}
		b.mirror(kerror.None, stored(1, 0, keyed("old")), stored(2, 0, keyed("new")))
		b.mirror(kerror.None, stored(3, 0, keyed("x"))) // in a new segment
		b.RunFor(4 * time.Minute)
		l := b.leader()
		l.Send(l.PID(rig.Group), &message.ConfigChanged{Configs: map[string]string{"cleanup.policy": policy}})
		b.RunFor(4 * time.Minute)
		var got []string
		for next := kafka.Offset(0); next < 4; {
			_, raws := b.batches(l, fetchOf(next))
			for r := range batch.Records(raws[0]) {
				got, next = append(got, string(r.Value)), r.Offset+1
			}
		}
		same(t, "values with "+policy, got, want)
	}
}

func TestConsumerAheadOfMirror(t *testing.T) {
	b := newMirrorBench(t, rig.Options{})
	raw := b.values("a")
	b.mirror(kerror.None, stored(0, 1, raw), stored(1, 4, raw))
	b.leader().SourceEnd = 9
	equal(t, "the end of an old epoch", b.epochEnd(b.leader(), 2).EndOffset, 1)
	equal(t, "the end of the source's epoch", b.epochEnd(b.leader(), 4).EndOffset, 9)
	equal(t, "a fetch", b.fetch(b.leader(), fetchOf(8)).Wait().Reason, kerror.None)
	b.enter(cluster.Promoting)
	equal(t, "a fetch after the promotion", b.fetch(b.leader(), fetchOf(8)).Wait().Reason, kerror.OffsetOutOfRange)
	b.put(raw)
	equal(t, "the truncation", b.epochEnd(b.leader(), 4).EndOffset, 2)
}

func TestMirrorUnderPressure(t *testing.T) {
	b := newMirrorBench(t, rig.Options{})
	l := b.leader()
	l.Actors.Backlog.Limit = 1 << 20
	l.Actors.Backlog.Bytes.Add(3 << 19)
	l.Actors.Backlog.Writing.Store(true)
	held := b.offer(message.AppendMirrored{}, stored(0, 0, b.values("a")))
	equal(t, "the answer during a backlog", held.Within(time.Second), nil)
	l.Actors.Backlog.Bytes.Add(-3 << 19)
	equal(t, "the answer after it", held.Within(time.Second).Reason, kerror.None)
	l.Send(l.PID(rig.Group), &message.DiskState{Full: true})
	full := b.offer(message.AppendMirrored{From: 1, LogStart: 1}, stored(1, 0, b.values("b"))).Wait()
	equal(t, "the answer on a full disk", full.Reason, kerror.KafkaStorageError)
	b.RunFor(time.Second)
	equal(t, "the reported log start", l.MirrorLeads.Position.Start, 1)
}

func TestMirrorBoundsProducers(t *testing.T) {
	b := newMirrorBench(t, rig.Options{Broker: func(c *config.Broker) { c.RetentionCheck = time.Minute }})
	const room = 224
	b.leader().Actors.Budget = budget.Budget{Bytes: 16 * room * 600}
	b.leader().Actors.Usage.Groups.Add("", "", 1<<30) // nothing to borrow
	history := func(from kafka.Offset, at kafka.Timestamp) (all [][]byte) {
		for o := from; o < from+1000; o++ {
			all = append(all, stored(o, 0, b.at(at, producer(kafka.ProducerID(o), 0, 0), "a")))
		}
		return all
	}
	b.mirror(kerror.None, history(0, 5)...)
	b.mirror(kerror.ThrottlingQuotaExceeded, history(1000, b.stamp())...)
	equal(t, "producers", len(b.describe(b.leader()).Producers), room)
}

// TestStaleMetadataUndoNothing restarts the nodes with the metadata from before a promotion, and from before a fence.
func TestStaleMetadataUndoNothing(t *testing.T) {
	b := newMirrorBench(t, rig.Options{Nodes: 3})
	b.mirror(kerror.None, stored(0, 0, b.at(b.stamp(), producer(1, 0, 0), "a")))
	b.enter(cluster.Promoting)
	equal(t, "the reported promotion", b.leader().MirrorLeads.Position.Promoted, 1)
	b.enter(cluster.Mirroring)
	b.restart()
	equal(t, "promoted at", b.mirror(kerror.PolicyViolation, stored(1, 0, b.values("late"))).PromotedAt, 1)
	b.send([]sent{{producer(1, 0, 0), 1, 0, kerror.None}, {producer(1, 0, 2), 1, 0, kerror.OutOfOrderSequenceNumber},
		{producer(1, 0, 1), 1, 1, kerror.None}})
	b.meta.Generation = 2
	b.enter(cluster.Fenced)
	b.meta.Generation = 1
	b.enter(cluster.Promoted)
	b.restart()
	b.refused(kerror.NotEnoughReplicas, b.values("b"))
	equal(t, "the fence", b.position().Fenced, 2)
}

func TestFenceAndReverse(t *testing.T) {
	b := &mirrorBench{newBench(t, rig.Options{Nodes: 3}), mirroring()}
	first := b.inTransaction(1, 0)
	b.put(first)
	b.enter(cluster.Fenced)
	b.refused(kerror.NotEnoughReplicas, b.values("plain"))
	b.refused(kerror.PolicyViolation, b.inTransaction(1, 1))
	equal(t, "a retry", b.put(first).BaseOffset, 0)
	b.enter(cluster.Promoting) // the switchover is called off
	equal(t, "the transaction's next offset", b.put(b.inTransaction(1, 1)).BaseOffset, 1)
	b.meta.Generation = 2
	b.enter(cluster.Fenced)
	b.put(b.commitMarker(1))
	b.put(b.commitMarker(1))
	b.RunFor(time.Millisecond) // the report goes to another mailbox than the replies
	if p := b.leader().MirrorLeads.Position; p.Fenced != 2 || p.Stable != 3 || p.Next != 3 {
		t.Errorf("reported %+v", p)
	}
	b.meta.Term = 300_000
	b.enter(cluster.Mirroring)
	equal(t, "the end", b.mirror(kerror.None, stored(3, 200_001, b.values("a"))).End, 4)
	b.refused(kerror.PolicyViolation, b.values("b"))
}

// TestForcedPromotion also kills the leader at every moment of it.
func TestForcedPromotion(t *testing.T) {
	for delay := range 12 {
		b := newMirrorBench(t, rig.Options{Nodes: 3, Seed: uint64(delay + 1)})
		b.mirror(kerror.None, stored(0, 0, b.at(b.stamp(), producer(1, 0, 0), "a")), stored(3, 0, b.inTransaction(2, 0)))
		b.meta.State, b.meta.Forced = cluster.Promoting, true
		b.SetMirror(b.meta)
		b.RunFor(time.Duration(delay) * 400 * time.Microsecond)
		b.leader().Crash(0.5)
		b.StartAll()
		b.leader()
		b.restart()
		p, l := b.position(), b.leader()
		same(t, "aborted", p.Aborted, []message.AbortedByPromotion{{Producer: 2, First: 3}})
		same(t, "offsets", []kafka.Offset{p.PromotedAt, p.Stable, p.End}, []kafka.Offset{4, 5, 5})
		l.Send(l.PID(rig.Group), &message.DiskState{Full: true})
		b.send([]sent{{producer(1, 0, 7), 1, 0, kerror.KafkaStorageError}})
		l.Send(l.PID(rig.Group), &message.DiskState{})
		const ok, order = kerror.None, kerror.OutOfOrderSequenceNumber
		b.send([]sent{{producer(1, 0, 0), 1, 0, ok}, {producer(1, 0, 8), 1, 0, order}, {producer(1, 0, 7), 1, 5, ok}})
		b.elect(b.follower()) // it knows nothing of the refusal
		b.send([]sent{{producer(1, 0, 9), 1, 0, order}, {producer(1, 0, 8), 1, 6, ok}})
	}
}
