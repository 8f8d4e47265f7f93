//go:build e2e

package actortest

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// TestGroupBesideStuckTransactions: transactions that cannot end, because one of their partitions has no
// leader, keep their producers from adding offsets to the next one. Other members of the group commit as
// fast as ever.
func TestGroupBesideStuckTransactions(t *testing.T) {
	c := founded(t, 3, 1)
	far := c.Nodes[3]
	far.Start()
	c.waitFor(t, "four nodes", func() bool { return far.View() != nil && len(far.View().Image().Nodes) == 4 })
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 5, 3000
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: ledgerTopic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 0, Replicas: []int32{int32(far.ID)}}}}}
	made := false
	c.NewClient("admin").Ask(KafkaAddr(1), create, func(r kmsg.Response, err error) {
		made = err == nil && r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode == 0
	})
	c.waitFor(t, "the topic", func() bool { return made })

	l := &Ledger{w: &Workload{c: c}}
	var stuck []*txnSession
	written, ended := 0, 0
	for i := range 3 {
		id := &txnID{l: l, name: fmt.Sprint("t", i)}
		s := &txnSession{id: id, client: c.NewClient(id.name), addrs: map[target]string{}}
		stuck = append(stuck, s)
		init := kmsg.NewPtrInitProducerIDRequest()
		init.Version, init.TransactionalID, init.ProducerID, init.ProducerEpoch, init.TransactionTimeoutMillis = 4, &id.name, -1, -1, 60_000
		s.ask(target{kind: ofTransactions}, init, func(r kmsg.Response) kerror.Code { return kerror.Code(r.(*kmsg.InitProducerIDResponse).ErrorCode) }, func(r kmsg.Response, _ kerror.Code) {
			s.producer = r.(*kmsg.InitProducerIDResponse).ProducerID
			produce := kmsg.NewPtrProduceRequest()
			produce.Version, produce.TransactionID, produce.Acks, produce.TimeoutMillis = 12, &id.name, -1, 3000
			raw := batch.Build(batch.Params{Producer: &batch.Producer{ID: kafka.ProducerID(s.producer)}, Transactional: true}, []batch.Record{{Value: []byte("v")}})
			produce.Topics = []kmsg.ProduceRequestTopic{{Topic: ledgerTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}
			s.ask(target{kind: ofPartition}, produce, func(r kmsg.Response) kerror.Code {
				return kerror.Code(r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
			}, func(kmsg.Response, kerror.Code) { written++ })
		})
	}
	c.waitFor(t, "records in all transactions", func() bool { return written == len(stuck) })
	far.Leave()
	for _, s := range stuck {
		end := kmsg.NewPtrEndTxnRequest()
		end.Version, end.TransactionalID, end.ProducerID, end.Commit = 5, s.id.name, s.producer, true
		s.ask(target{kind: ofTransactions}, end, func(r kmsg.Response) kerror.Code { return kerror.Code(r.(*kmsg.EndTxnResponse).ErrorCode) }, func(kmsg.Response, kerror.Code) {
			ended++
			s.epoch = 1
			s.commitOffsets(5)
		})
	}
	c.waitFor(t, "the end of all transactions", func() bool { return ended == len(stuck) })
	member := c.NewClient("member")
	for found, deadline := "", c.Now+5*time.Second; found == "" && c.Now < deadline; c.RunFor(pause) {
		member.coordinator(copyGroup, func(addr string) { found = addr }) // the offsets topic may need an election
	}
	for range 10 {
		done := false
		var commit func()
		commit = func() {
			member.coordinator(copyGroup, func(addr string) {
				req := kmsg.NewPtrOffsetCommitRequest()
				req.Version, req.Group, req.Generation = 7, copyGroup, -1
				req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: ledgerTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 20, LeaderEpoch: -1}}}}
				member.Ask(addr, req, func(r kmsg.Response, err error) {
					if done = err == nil && r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0; !done {
						c.After(pause, commit)
					}
				})
			})
		}
		commit()
		if !c.RunUntil(time.Second, func() bool { return done }) {
			t.Fatal("a member cannot commit")
		}
		c.RunFor(time.Second)
	}
}
