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
	"chronik/wal"
)

// silentCoordinator has the leader ask somebody about transactions who says nothing.
func silentCoordinator(l *rig.Machine) {
	v := l.Actors.View
	im := *v.Image()
	topic := &cluster.Topic{Name: "t", Partitions: []*cluster.Partition{{Group: rig.Group}}}
	im.ByGroup = map[wal.GroupID]cluster.PartitionRef{rig.Group: {Topic: topic, Partition: topic.Partitions[0]}}
	v.Publish(&im)
	l.Actors.Transactions = l.Actors.Broker() // it says nothing
}

// TestVerificationAfterRest checks that a transaction coordinator has its full six seconds to respond, even
// if the first batch wakes a partition that was quiesced for long.
func TestVerificationAfterRest(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 1})
	l := b.atRest()
	b.RunFor(40 * time.Second)
	silentCoordinator(l)
	raw := batch.Build(batch.Params{Producer: &batch.Producer{ID: 1}, Transactional: true}, []batch.Record{{Timestamp: b.stamp(), Value: []byte("v")}})
	asked := b.append(l, raw, func(m *message.AppendBatch) { m.Transaction = &message.Transaction{ID: "tx", Add: true} })
	b.RunFor(2*message.TransactionWait - time.Second)
	if a := asked.Answer(); a != nil {
		t.Fatalf("refused before the coordinator had its time: %v %s", a.Reason, a.Message)
	}
	b.RunFor(2 * time.Second)
	if a := asked.Answer(); a == nil || a.Reason != kerror.NotEnoughReplicas {
		t.Errorf("the coordinator is silent, and the answer is %+v", a)
	}
}

// TestMarkerBeforeVerified: the first batch of a transaction arrives before the marker of the previous one,
// and waits for the coordinator. That marker must not end the wait, since clients would need a retry. The
// marker of the new transaction must end it.
func TestMarkerBeforeVerified(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 1})
	l := b.leader()
	silentCoordinator(l)
	raw := batch.Build(batch.Params{Producer: &batch.Producer{ID: 1, Epoch: 5}, Transactional: true}, []batch.Record{{Timestamp: b.stamp(), Value: []byte("v")}})
	first := b.append(l, raw, func(m *message.AppendBatch) { m.Transaction = &message.Transaction{ID: "tx", Add: true} })
	marker := func(epoch kafka.ProducerEpoch) {
		t.Helper()
		m := b.append(l, batch.BuildMarker(batch.Producer{ID: 1, Epoch: epoch}, batch.Marker{Commit: true}, b.stamp()), func(m *message.AppendBatch) {
			m.Coordinator, m.MarkerVersion = true, 2
		})
		b.RunFor(time.Second)
		if a := m.Answer(); a == nil || a.Reason != kerror.None {
			t.Fatalf("the marker of epoch %d: %+v", epoch, a)
		}
	}
	marker(5)
	if a := first.Answer(); a != nil {
		t.Errorf("refused because the transaction before has ended: %v", a.Reason)
	}
	marker(6)
	if a := first.Answer(); a == nil || a.Reason != kerror.ConcurrentTransactions {
		t.Errorf("its own transaction has ended, and the answer is %+v", a)
	}
}
