//go:build e2e

package actortest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/actors/offline/repair"
	"chronik/actors/transaction"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const sameEpochID = "a-producer-that-keeps-its-epoch"

// sameEpoch is a producer that uses librdkafka's versions, so all its transactions have epoch 0. The n-th writes the
// record n, and commits the offset n.
type sameEpoch struct {
	*lossClients
	id    int64
	count int
}

func newSameEpoch(t *testing.T, nodes int) *sameEpoch {
	c := NewCluster(1, nodes)
	c.Brief = true
	cryptotest.SetGlobalRandom(t, 1)
	for _, n := range c.Nodes {
		n.Settings.Kafka["transaction.state.log.num.partitions"] = "1"
		n.Settings.Kafka["offsets.topic.num.partitions"] = "1"
		n.Skew = -time.Duration(n.ID) * time.Second // a partition's clock must not be compared with the coordinator's
		if nodes == 1 {
			n.Settings.Mode = config.Standalone
		}
		n.Start()
	}
	p := &sameEpoch{lossClients: &lossClients{Scene: newScene(t, c, "producer")}}
	p.client.CreateTopic("t", 1, 1, func() {})
	for kind := range int8(2) {
		p.Ask(p.client.anyBroker, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "g", CoordinatorType: kind},
			func(r kmsg.Response) bool { return r.(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	}
	p.Await("the topic", func() bool { return p.Newest().Topics["t"] != nil })
	req := &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: new(sameEpochID), ProducerID: -1, ProducerEpoch: -1,
		TransactionTimeoutMillis: 600_000}
	p.Ask(p.at(transaction.TopicName), req, func(r kmsg.Response) bool {
		p.id = r.(*kmsg.InitProducerIDResponse).ProducerID
		return r.(*kmsg.InitProducerIDResponse).ErrorCode == 0
	})
	return p
}

func (p *sameEpoch) partition(topic string) *cluster.Partition {
	return p.Newest().Topics[topic].Partitions[0]
}

func (p *sameEpoch) at(topic string) func() string {
	return func() string { addr, _ := p.LeaderOf(p.partition(topic)); return addr }
}

// place moves a topic to some nodes, of which the first leads.
func (p *sameEpoch) place(topic string, nodes ...int32) {
	for _, replicas := range [][]int32{nodes[:1], nodes} {
		req := &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 3000,
			Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic,
				Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}}}}}
		p.Ask(p.client.anyBroker, req, func(r kmsg.Response) bool {
			return r.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode == 0
		})
		p.Await("the move of "+topic, func() bool {
			now := p.partition(topic)
			return now.Target == nil && fmt.Sprint(now.Replicas) == fmt.Sprint(replicas)
		})
	}
}

func (p *sameEpoch) begin() {
	p.count++
	add := &kmsg.AddPartitionsToTxnRequest{TransactionalID: sameEpochID, ProducerID: p.id,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
	p.Ask(p.at(transaction.TopicName), add, func(r kmsg.Response) bool {
		return r.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
	addOffsets := &kmsg.AddOffsetsToTxnRequest{TransactionalID: sameEpochID, ProducerID: p.id, Group: "g"}
	p.Ask(p.at(transaction.TopicName), addOffsets, func(r kmsg.Response) bool {
		return r.(*kmsg.AddOffsetsToTxnResponse).ErrorCode == 0
	})
	who := &batch.Producer{ID: kafka.ProducerID(p.id), Sequence: kafka.Sequence(p.count - 1)}
	raw := batch.Build(batch.Params{Producer: who, Transactional: true},
		[]batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Value: fmt.Append(nil, p.count)}})
	produce := &kmsg.ProduceRequest{Version: 8, TransactionID: new(sameEpochID), Acks: -1, TimeoutMillis: 3000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}}
	p.Ask(p.at("t"), produce, func(r kmsg.Response) bool {
		return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
	commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: sameEpochID, Group: "g", ProducerID: p.id,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t",
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: int64(p.count)}}}}}
	p.Ask(p.at(group.TopicName), commit, func(r kmsg.Response) bool {
		return r.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}

// end calls decided as soon as the outcome is acknowledged.
func (p *sameEpoch) end(commit bool, decided func()) {
	req := &kmsg.EndTxnRequest{Version: 1, TransactionalID: sameEpochID, ProducerID: p.id, Commit: commit}
	p.Ask(p.at(transaction.TopicName), req, func(r kmsg.Response) bool {
		ok := r.(*kmsg.EndTxnResponse).ErrorCode == 0
		if ok {
			decided()
		}
		return ok
	})
}

// expect checks that the second transaction has its outcome, and that the third is open if it has begun.
func (p *sameEpoch) expect(committed bool) {
	p.t.Helper()
	p.c.RunFor(lateFaults)
	p.Ask(p.at(transaction.TopicName), &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{sameEpochID}},
		func(r kmsg.Response) bool {
			return strings.HasPrefix(r.(*kmsg.DescribeTransactionsResponse).TransactionStates[0].State, "Complete")
		})
	want := []string{"1"}
	if committed {
		want = append(want, "2")
	}
	var got []string
	for _, r := range p.readCommitted("t", p.partition("t")).records {
		got = append(got, string(r.value))
	}
	var offset int64
	fetch := &kmsg.OffsetFetchRequest{Version: 5, Group: "g",
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
	p.Ask(p.at(group.TopicName), fetch, func(r kmsg.Response) bool {
		for _, topic := range r.(*kmsg.OffsetFetchResponse).Topics {
			offset = topic.Partitions[0].Offset
		}
		return r.(*kmsg.OffsetFetchResponse).ErrorCode == 0
	})
	if !slices.Equal(got, want) || offset != int64(len(want)) {
		p.t.Errorf("records %q and offset %d are committed, want %q", got, offset, want)
	}
	for _, topic := range []string{"t", group.TopicName} {
		if log := p.readCommitted(topic, p.partition(topic)); (log.stable < log.end) != (p.count == 3) {
			p.t.Errorf("%s is stable up to %d of %d after %d transactions", topic, log.stable, log.end, p.count)
		}
	}
}

// Node 1 survives with a decision as the producer's last record. Its markers are missing, or the next transaction is open.
func TestRepeatedDecisionEndsOnlyItsTransaction(t *testing.T) {
	for _, c := range []struct{ recovers, commit, goesOn bool }{
		{commit: true, goesOn: true}, {goesOn: true}, {commit: true}, {},
		{recovers: true, commit: true, goesOn: true}, {recovers: true, commit: true},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			p := newSameEpoch(t, 5)
			nodes, net := p.c.Nodes, p.c.Net
			p.place(transaction.TopicName, 3, 1, 4)
			p.place("t", 2, 1, 5)
			p.place(group.TopicName, 2, 1, 5)
			p.begin()
			p.end(true, func() {})
			p.begin()
			net.Delay(3, 2, 50*time.Millisecond)
			net.Delay(3, 4, 50*time.Millisecond)
			if !c.goesOn {
				net.Cut(3, 2)
			}
			p.end(c.commit, func() { net.Cut(3, 1) })
			if c.goesOn {
				p.begin()
			}
			p.c.RunFor(pause)
			nodes[2].Leave()
			nodes[3].Leave()
			if c.recovers {
				for _, n := range nodes {
					n.Leave()
				}
				RecoverWithPowerCuts(t, nodes[0])
				nodes[0].Return()
			} else {
				p.c.RunFor(lateFaults)
				p.electing = true
				p.elect()
			}
			p.expect(c.commit)
		})
	}
}

// A single node loses the coordinator's records after a commit, while the next transaction is open.
func TestRepeatedDecisionAfterRepair(t *testing.T) {
	p := newSameEpoch(t, 1)
	n := p.c.Nodes[0]
	now := func() int64 { return Epoch.Add(p.c.Now + n.Skew).UnixMilli() }
	p.begin()
	p.end(true, func() {})
	second := now()
	p.begin()
	p.end(true, func() {})
	third := now()
	p.begin()
	p.c.RunFor(3 * time.Second)
	n.CrashKeeping(1)
	n.Disk.Before = nil
	corruptTransactionRecords(t, n, func(v *kmsg.TxnMetadataValue) bool {
		completed := v.State == kmsg.TransactionStateCompleteCommit && v.StartTimestamp >= second
		return completed || v.StartTimestamp >= third
	})
	plan, err := repair.Open(repair.Options{FS: n.Disk, Dir: "data", Rand: p.c.Rand, WAL: p.c.Knobs.WAL})
	if err != nil {
		t.Fatal(err)
	}
	if _, err = plan.Apply(); err != nil {
		t.Fatal(err)
	}
	_ = plan.Close()
	n.Start()
	p.expect(true)
}

// corruptTransactionRecords corrupts every copy of some records of sameEpochID.
func corruptTransactionRecords(t *testing.T, n *Node, lost func(*kmsg.TxnMetadataValue) bool) {
	for _, name := range n.Disk.Names() {
		data, err := wal.ReadFile(n.Disk, name)
		if err != nil {
			t.Fatal(err)
		}
		end := 0
		for piece := range bytes.SplitAfterSeq(data, []byte(sameEpochID)) {
			end += len(piece)
			if end == len(data) {
				break
			}
			size, skip := binary.Varint(data[end:])
			var v kmsg.TxnMetadataValue
			if v.ReadFrom(data[end+skip:][:size]) == nil && lost(&v) {
				n.Disk.Flip(name, int64(end-1), 0xff)
			}
		}
	}
}
