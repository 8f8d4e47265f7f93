package actortest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	// think is the maximum time between two batches of a producer for one partition.
	think = 60 * time.Millisecond
	// maxFlying is the maximum number of batches that a producer has in flight per partition, as in Kafka's
	// producers.
	maxFlying = 5
	// epochEvery is the average number of batches after which a producer raises its epoch. A late batch
	// with the old epoch follows.
	epochEvery = 40
)

// Producer is an idempotent producer with up to five batches in flight per partition. If one fails, it
// sends all of them again, in order. Now and then it raises its epoch, as Kafka's producers do (KIP-360),
// and a batch with the old epoch arrives late, which must be refused.
type Producer struct {
	w        *Workload
	client   *Client
	name     int
	id       int64
	parts    []*producing
	inFlight int
}

// producing is the progress of a producer in one partition.
type producing struct {
	p         *Producer
	partition int32
	epoch     kafka.ProducerEpoch
	sequence  int32 // of the next batch
	next      int
	flying    []*flying // oldest first
	attempt   int       // responses to earlier attempts are ignored
	waiting   bool      // for the next attempt
	ghost     *flying   // a batch with the old epoch, to be sent once the new epoch is in the log
	addr      string
}

// flying is a batch in flight.
type flying struct {
	epoch    kafka.ProducerEpoch
	sequence int32
	values   []string
	done     bool
}

func (p *Producer) init() {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.ProducerID, req.ProducerEpoch = 4, -1, -1
	p.client.Ask(p.client.anyBroker(), req, func(r kmsg.Response, err error) {
		if err != nil || r.(*kmsg.InitProducerIDResponse).ErrorCode != 0 {
			p.w.c.After(pause, p.init)
			return
		}
		p.id = r.(*kmsg.InitProducerIDResponse).ProducerID
		for i := range p.w.partitions {
			x := &producing{p: p, partition: int32(i)}
			p.parts = append(p.parts, x)
			x.begin()
		}
	})
}

// begin adds a new batch if there is room for one, and calls itself again until the workload is stopped.
func (x *producing) begin() {
	w := x.p.w
	if w.stopped {
		return
	}
	defer func() { w.c.After(time.Duration(w.c.Rand.Int64N(int64(think))), x.begin) }()
	if len(x.flying) >= w.c.Knobs.Flying {
		return
	}
	if len(x.flying) == 0 && x.sequence > 0 && w.c.Rand.IntN(epochEvery) == 0 {
		x.ghost = &flying{epoch: x.epoch, sequence: x.sequence, values: []string{"of a ghost"}}
		x.epoch, x.sequence = x.epoch+1, 0
	}
	f := &flying{epoch: x.epoch, sequence: x.sequence}
	for range 1 + w.c.Rand.IntN(w.c.Knobs.Batch) {
		f.values = append(f.values, fmt.Sprintf("%d/%d/%d", x.p.name, x.partition, x.next))
		x.next++
	}
	x.sequence += int32(len(f.values))
	x.flying = append(x.flying, f)
	x.p.inFlight++
	switch {
	case x.waiting:
	case x.addr == "":
		x.send()
	default:
		x.transmit(f)
	}
}

// produced splits a producer's value into the producer's name, the partition, and the value's number there.
func produced(value string) (name, partition, n int, ok bool) {
	first, rest, _ := strings.Cut(value, "/")
	second, third, _ := strings.Cut(rest, "/")
	name, err1 := strconv.Atoi(first)
	partition, err2 := strconv.Atoi(second)
	n, err3 := strconv.Atoi(third)
	return name, partition, n, err1 == nil && err2 == nil && err3 == nil
}

// again sends everything in flight again, to whichever node then leads.
func (x *producing) again() {
	x.attempt++
	x.addr, x.waiting = "", true
	x.p.w.c.After(pause, x.send)
}

// send finds the leader and sends everything in flight, in order.
func (x *producing) send() {
	x.waiting = true
	x.p.client.leader(x.p.w.Topic, x.partition, func(addr string) {
		if addr == "" {
			x.again()
			return
		}
		x.addr, x.waiting = addr, false
		for _, f := range slices.Clone(x.flying) {
			if x.waiting {
				return // the connection has failed already
			}
			x.transmit(f)
		}
	})
}

func (x *producing) transmit(f *flying) {
	attempt := x.attempt
	x.ask(f, func(a *kmsg.ProduceResponseTopicPartition) {
		if attempt != x.attempt {
			return
		}
		if a == nil {
			x.again()
			return
		}
		x.answered(f, a)
	})
}

// produceRequest returns a request with acks=all for one partition.
func produceRequest(topic string, partition int32, raw []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: raw}}}}}
}

// ask sends a batch. It calls then with the response, or with nil if there is none.
func (x *producing) ask(f *flying, then func(*kmsg.ProduceResponseTopicPartition)) {
	req := produceRequest(x.p.w.Topic, x.partition, x.batch(f))
	x.p.client.Ask(x.addr, req, func(r kmsg.Response, err error) {
		if err != nil {
			then(nil)
			return
		}
		then(&r.(*kmsg.ProduceResponse).Topics[0].Partitions[0])
	})
}

func (x *producing) batch(f *flying) []byte {
	now := kafka.Timestamp(Epoch.Add(x.p.w.c.Now).UnixMilli())
	records := make([]batch.Record, len(f.values))
	for i, v := range f.values {
		records[i] = batch.Record{Timestamp: now, Value: []byte(v)}
	}
	return batch.Build(batch.Params{Producer: &batch.Producer{ID: kafka.ProducerID(x.p.id), Epoch: f.epoch, Sequence: kafka.Sequence(f.sequence)}}, records)
}

func (x *producing) answered(f *flying, a *kmsg.ProduceResponseTopicPartition) {
	w := x.p.w
	switch code := kerror.Code(a.ErrorCode); {
	case code == kerror.None && f.done:
		// The same batch was acknowledged again.
	case code == kerror.None:
		for i, v := range f.values {
			w.ack(x.partition, a.BaseOffset+int64(i), v)
		}
		g, _ := w.committedEnd(x.partition)
		w.c.Disks.acknowledged(g, a.BaseOffset, f.values[0])
		f.done = true
		for len(x.flying) > 0 && x.flying[0].done {
			x.flying = x.flying[1:]
			x.p.inFlight--
		}
		x.sendGhost(f.epoch)
	case code == kerror.OutOfOrderSequenceNumber && f != x.flying[0], code.Retriable(), code == kerror.RequestTimedOut, code == kerror.NotEnoughReplicasAfterAppend:
		x.again() // an earlier batch was refused
	default:
		w.c.Fail("producer %d, partition %d, epoch %d, sequence %d: %v %v", x.p.name, x.partition, f.epoch, f.sequence, code, a.ErrorMessage)
	}
}

// sendGhost sends the batch with the old epoch once one with a newer epoch was acknowledged.
func (x *producing) sendGhost(acknowledged kafka.ProducerEpoch) {
	g := x.ghost
	if g == nil || acknowledged <= g.epoch {
		return
	}
	x.ghost = nil
	x.ask(g, func(a *kmsg.ProduceResponseTopicPartition) {
		if a != nil && a.ErrorCode == 0 {
			x.p.w.c.Fail("producer %d, partition %d: a batch of epoch %d was taken after one of epoch %d", x.p.name, x.partition, g.epoch, acknowledged)
		}
	})
}
