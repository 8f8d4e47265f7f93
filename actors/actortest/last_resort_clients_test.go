//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// lossClients are the clients of topic "t" in runs that lose acknowledged records, which Workload would not accept.
type lossClients struct {
	*Scene
	acks []lossAck
	sent int

	paused, moving, electing bool
}

// lossAck is an acknowledged record. term is that in which its node led when the record was sent.
type lossAck struct {
	partition int32
	offset    int64
	value     string
	term      wal.Term
}

// leader returns a node that believes that it leads a partition, the one with the highest term.
func (w *lossClients) leader(partition int32) (id int, term wal.Term) {
	for _, n := range w.c.Nodes {
		if v := n.View(); v != nil {
			if p := v.Image().Topics["t"].Partition(partition); p != nil {
				if l := v.Leader(p.Group); l.Leader == v.NodeID && l.Term > term {
					id, term = n.ID, l.Term
				}
			}
		}
	}
	return id, term
}

func (w *lossClients) start() {
	for p := range int32(partitions) {
		w.produce(w.c.NewClient(fmt.Sprint("producer-", p)), p)
	}
	var move func()
	move = func() {
		w.c.After(700*time.Millisecond, move)
		if w.moving {
			w.move(int32(w.c.Rand.IntN(partitions)))
		}
	}
	move()
}

// produce sends one record after the other, each once.
func (w *lossClients) produce(client *Client, partition int32) {
	again := func() { w.c.After(pause, func() { w.produce(client, partition) }) }
	node, term := w.leader(partition)
	if w.paused || node == 0 {
		again()
		return
	}
	w.sent++
	value := fmt.Sprintf("%0200d", w.sent)
	record := batch.Record{Timestamp: kafka.Timestamp(Epoch.Add(w.c.Now).UnixMilli()), Value: []byte(value)}
	req := produceRequest("t", partition, batch.Build(batch.Params{}, []batch.Record{record}))
	client.Ask(KafkaAddr(node), req, func(r kmsg.Response, err error) {
		again()
		if err != nil {
			return
		}
		if a := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]; a.ErrorCode == 0 {
			w.acks = append(w.acks, lossAck{partition, a.BaseOffset, value, term})
		}
	})
}

// move reassigns a partition to three random nodes.
func (w *lossClients) move(partition int32) {
	var replicas []int32
	for _, i := range w.c.Rand.Perm(len(w.c.Nodes))[:3] {
		replicas = append(replicas, int32(i+1))
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 3000
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "t",
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition, Replicas: replicas}}}}
	w.client.Ask(w.client.anyBroker(), req, func(kmsg.Response, error) {})
}

// elect asks for unclean elections of all partitions, as long as electing is set.
func (w *lossClients) elect() {
	if !w.electing {
		return
	}
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version = 2
	req.ElectionType = 1
	req.TimeoutMillis = 2000
	req.Topics = nil
	w.client.Ask(w.client.anyBroker(), req, func(kmsg.Response, error) { w.c.After(5*pause, w.elect) })
}

// awaitAcks waits until every partition has acknowledged another record.
func (w *lossClients) awaitAcks() {
	w.t.Helper()
	from := len(w.acks)
	for p := range int32(partitions) {
		w.Await(fmt.Sprint("an acknowledgement of partition ", p), func() bool {
			return slices.ContainsFunc(w.acks[from:], func(a lossAck) bool { return a.partition == p })
		})
	}
}

// settle ends faults and writes, and waits until every partition has all its replicas in sync.
func (w *lossClients) settle(f *Faults) {
	w.t.Helper()
	f.Stop()
	w.paused = true
	w.c.RunFor(lateFaults)
	w.Await("full redundancy", func() bool {
		return (&Wiper{w: &Workload{c: w.c}}).Redundant() == "" && w.c.Misplaced() == ""
	})
	w.c.RunFor(2 * time.Second)
}

func (w *lossClients) producerID() (id int64) {
	req := kmsg.NewPtrInitProducerIDRequest()
	w.Ask(w.client.anyBroker, req, func(r kmsg.Response) bool {
		id = r.(*kmsg.InitProducerIDResponse).ProducerID
		return r.(*kmsg.InitProducerIDResponse).ErrorCode == 0
	})
	return id
}

// read returns a partition's values by offset. Offsets must be dense, and leader epochs must not decrease.
func (w *lossClients) read(partition int32) (values []string) {
	w.t.Helper()
	req := kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.MaxBytes = 1 << 24
	req.SessionEpoch = -1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{
		{Partition: partition, PartitionMaxBytes: 1 << 24, CurrentLeaderEpoch: -1}}}}
	leader := func() string { id, _ := w.leader(partition); return KafkaAddr(id) }
	epoch := kafka.LeaderEpoch(0)
	w.Ask(leader, req, func(r kmsg.Response) bool {
		p := r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		for h, raw := range batch.Split(p.RecordBatches) {
			for record, err := range batch.Records(raw) {
				if err != nil || int(record.Offset) != len(values) || h.LeaderEpoch < epoch {
					w.c.Fail("partition %d: offset %d in epoch %d follows %d in epoch %d; %v",
						partition, record.Offset, h.LeaderEpoch, len(values)-1, epoch, err)
				}
				values, epoch = append(values, string(record.Value)), h.LeaderEpoch
			}
		}
		req.Topics[0].Partitions[0].FetchOffset = int64(len(values))
		return p.ErrorCode == 0 && int64(len(values)) >= p.HighWatermark
	})
	return values
}
