//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func newForwarding(t *testing.T) (*mirrorBench, *rig.Machine) {
	b := newMirrorBench(t, rig.Options{Nodes: 3})
	b.enter(cluster.Forwarding)
	return b, b.leader()
}

// sourceAnswers answers the oldest forwarded batch, and returns it as the source would have it.
func (b *mirrorBench) sourceAnswers(code kerror.Code, at kafka.Offset) []byte {
	b.t.Helper()
	b.RunFor(0)
	l := b.leader()
	if len(l.Forwarded) == 0 {
		b.t.Fatal("nothing was forwarded")
	}
	f := l.Forwarded[0]
	l.Forwarded = l.Forwarded[1:]
	l.Send(f.PID, &message.AppendBatchReply{Answered: message.Answered{Token: f.Token}, Reason: code, BaseOffset: at})
	return stored(at, 0, f.Raw)
}

func (b *mirrorBench) answered(asked *rig.Asked[message.AppendBatchReply], code kerror.Code, at kafka.Offset) {
	b.t.Helper()
	if a := asked.Wait(); a == nil || a.Reason != code || a.BaseOffset != at {
		b.t.Fatalf("answer %+v, wanted %v at %d (%v)", a, code, at, b.Violation)
	}
}

func TestForwardedBatchWaitsForItsCopy(t *testing.T) {
	b, l := newForwarding(t)
	asked := b.append(l, b.values("a"), acks(1))
	raw := b.sourceAnswers(kerror.None, 0)
	equal(t, "the answer before the copy", asked.Within(time.Second), nil)
	equal(t, "reported as forwarded", l.MirrorLeads.Position.Forwarded, 1)
	b.Isolate(l.ID)
	b.offer(message.AppendMirrored{}, raw)
	equal(t, "the answer before the commit", asked.Within(200*time.Millisecond), nil)
	b.Heal()
	b.answered(asked, kerror.None, 0)

	raw = b.values("copied first, with the source's time")
	asked = b.append(l, raw)
	batch.StampAppendTime(raw, 5)
	b.mirror(kerror.None, stored(1, 0, raw))
	b.sourceAnswers(kerror.None, 1)
	b.answered(asked, kerror.None, 1)

	asked = b.append(l, b.values("lost"))
	b.sourceAnswers(kerror.None, 2)
	b.mirror(kerror.None, stored(2, 1, b.values("else")))
	b.answered(asked, kerror.NotEnoughReplicas, -1)

	b.refused(kerror.PolicyViolation, b.inTransaction(1, 0))
	b.refused(kerror.RequestTimedOut, b.values("unanswered"), within(20*time.Second))
	asked = b.append(l, b.values("deposed"))
	b.elect(b.follower())
	b.answered(asked, kerror.NotLeaderOrFollower, -1)
}

// TestRewrittenCopyIsComparedByContent: the source may have lost the batch, and stored a similar one at its offset.
func TestRewrittenCopyIsComparedByContent(t *testing.T) {
	b, l := newForwarding(t)
	for _, codec := range []batch.Codec{batch.Uncompressed, batch.Gzip} {
		for _, value := range []string{"sent", "else"} {
			at, asked := b.position().Next, b.append(l, b.at(1, nil, "sent"))
			b.sourceAnswers(kerror.None, at)
			raw := batch.Build(batch.Params{Codec: codec}, []batch.Record{{Timestamp: 1, Value: []byte(value)}})
			batch.StampAppendTime(raw, 5)
			b.mirror(kerror.None, stored(at, 0, raw))
			equal(t, "acknowledged by "+value, asked.Wait().Reason == kerror.None, value == "sent")
		}
	}
}

func TestForwardingKeepsOrder(t *testing.T) {
	b, l := newForwarding(t)
	send := func(n int) (all []*rig.Asked[message.AppendBatchReply]) {
		for i := range n {
			all = append(all, b.append(l, b.at(1, producer(1, 0, kafka.Sequence(i)), "a")))
		}
		return all
	}
	asked := send(2)
	b.sourceAnswers(kerror.RequestTimedOut, -1)
	b.answered(asked[0], kerror.RequestTimedOut, -1)
	b.answered(asked[1], kerror.NotEnoughReplicas, -1)
	equal(t, "batches that overtook the first", len(l.Forwarded), 0)
	asked = send(300) // more than may be at the source
	for i := range kafka.Offset(len(asked)) {
		b.mirror(kerror.None, b.sourceAnswers(kerror.None, i))
		b.answered(asked[i], kerror.None, i)
	}
}

func TestDrainAndPromote(t *testing.T) {
	b, l := newForwarding(t)
	of := func(id kafka.ProducerID, seq kafka.Sequence) []byte { return b.at(1, producer(id, 0, seq), "a") }
	asked := b.append(l, of(1, 0))
	b.mirror(kerror.None, b.sourceAnswers(kerror.RequestTimedOut, 0)) // the acknowledgement is lost
	b.answered(asked, kerror.RequestTimedOut, -1)
	b.enter(cluster.Draining)
	asked = b.append(l, of(1, 1))
	b.enter(cluster.Forwarding)
	b.mirror(kerror.None, b.sourceAnswers(kerror.None, 1))
	b.answered(asked, kerror.None, 1)

	late := b.append(l, of(3, 0))
	b.enter(cluster.Draining)
	b.refused(kerror.NotEnoughReplicas, of(2, 0))
	overtaking, held := b.append(l, of(2, 1)), b.append(l, of(1, 2))
	b.sourceAnswers(kerror.None, 2)
	b.enter(cluster.Promoting)
	b.answered(late, kerror.NotEnoughReplicas, -1)
	b.answered(overtaking, kerror.OutOfOrderSequenceNumber, -1)
	b.answered(held, kerror.None, 2)
	equal(t, "the retry", b.put(of(1, 0)).BaseOffset, 0)
}

// TestProducerIDsFromBeforeTheLink: such a producer's batch must not pass for the retry of one at the source.
func TestProducerIDsFromBeforeTheLink(t *testing.T) {
	b, l := newForwarding(t)
	im := *l.Actors.View.Image()
	im.ProducerSkip = cluster.ProducerSkip{From: 1000, To: 1 << 50}
	l.Actors.View.Publish(&im)
	early, other := b.at(1, producer(999, 0, 0), "a"), b.at(1, producer(1000, 0, 0), "b")
	b.mirror(kerror.None, stored(0, 0, early), stored(1, 0, other))
	b.refused(kerror.PolicyViolation, early)
	b.enter(cluster.Promoting)
	equal(t, "the early producer's offset", b.put(early).BaseOffset, 2)
	equal(t, "the other's", b.put(other).BaseOffset, 1)
}

func TestDeletedMirrorFreesWrites(t *testing.T) {
	b, l := newForwarding(t)
	freed := 0
	count := func(m *message.AppendBatch) { m.Free = func() { freed++ } }
	forwarded, held := b.append(l, b.at(1, producer(1, 0, 0), "a"), count), b.append(l, b.at(1, producer(1, 0, 1), "b"), count)
	proposed := b.offer(message.AppendMirrored{}, b.values("c"))
	l.Send(l.PID(rig.Group), &message.StopReplica{Delete: true})
	b.answered(forwarded, kerror.NotLeaderOrFollower, -1)
	b.answered(held, kerror.NotLeaderOrFollower, -1)
	equal(t, "a proposed append", proposed.Wait().Reason, kerror.NotLeaderOrFollower)
	b.mirror(kerror.NotLeaderOrFollower, b.values("d"))
	equal(t, "freed", freed, 2)
	equal(t, "leading", l.MirrorLeads.Leading, false)
}
