package actortest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// lossClients are the clients of topic "t" in runs that lose acknowledged records, which Workload would not accept.
type lossClients struct {
	t      *testing.T
	c      *Cluster
	client *Client
	acks   []lossAck
	sent   int

	paused, moving, electing bool
}

// lossAck is an acknowledged record. term is that in which its node led when the record was sent.
type lossAck struct {
	partition int32
	offset    int64
	value     string
	term      wal.Term
}

func (w *lossClients) await(what string, done func() bool) {
	w.t.Helper()
	for end := w.c.Now + 3*time.Minute; w.c.Violation != nil || !done(); w.c.RunFor(pause) {
		if w.c.Violation != nil {
			w.t.Fatal(w.c.Violation)
		}
		if w.c.Now > end {
			w.t.Fatalf("timed out waiting for %s; %s\n%v", what, (&Wiper{w: &Workload{c: w.c}}).Redundant(),
				w.c.Describe(2, 3, 4, 5))
		}
	}
}

// newest returns the newest metadata of a running node, or nil.
func (w *lossClients) newest() (im *cluster.Image) {
	for _, n := range w.c.Nodes {
		if n.rolledBack && w.c.OnEvent == nil && !slices.Contains(w.c.brokers(), n) { // an outdated controller
			continue
		}
		if v := n.View(); v != nil && (im == nil || v.Image().Index > im.Index) {
			im = v.Image()
		}
	}
	return im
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
	req := kmsg.NewPtrProduceRequest()
	req.Version = 8
	req.Acks = -1
	req.TimeoutMillis = 3000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{
		{Partition: partition, Records: batch.Build(batch.Params{}, []batch.Record{record})}}}}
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
		w.await(fmt.Sprint("an acknowledgement of partition ", p), func() bool {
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
	w.await("full redundancy", func() bool {
		return (&Wiper{w: &Workload{c: w.c}}).Redundant() == "" && w.c.Misplaced() == ""
	})
	w.c.RunFor(2 * time.Second)
}

// ask repeats a request until accept takes its response.
func (w *lossClients) ask(addr func() string, req kmsg.Request, accept func(kmsg.Response) bool) {
	w.t.Helper()
	busy, done := false, false
	w.await(kmsg.NameForKey(req.Key()), func() bool {
		if !busy && !done {
			busy = true
			w.client.Ask(addr(), req, func(r kmsg.Response, err error) { busy, done = false, err == nil && accept(r) })
		}
		return done
	})
}

func (w *lossClients) producerID() (id int64) {
	req := kmsg.NewPtrInitProducerIDRequest()
	w.ask(w.client.anyBroker, req, func(r kmsg.Response) bool {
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
	w.ask(leader, req, func(r kmsg.Response) bool {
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
