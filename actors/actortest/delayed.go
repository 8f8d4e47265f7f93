package actortest

import (
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// delayedTopic has retention.bytes=0, unless tables are enabled, so only the delivery delay keeps its records from deletion.
const delayedTopic = "delayed"

// clockLag is how long nodes may take to learn of another's clock, even amid faults.
const clockLag = 10 * time.Second

// Delayed checks that no node serves or deletes a record of a delayed topic early, and that all become readable.
type Delayed struct {
	c      *Cluster
	w      *Workload
	client *Client
	sent   map[int64]time.Duration // when each acknowledged offset was sent
	end    int64                   // offset after the last acknowledged record
	next   int64
	read   int
}

// WatchDelay starts a producer and a consumer on a delayed topic. It returns nil unless Knobs.Delay is set.
func WatchDelay(w *Workload) *Delayed {
	c := w.c
	if c.Knobs.Delay == 0 {
		return nil
	}
	d := &Delayed{c: c, w: w, client: c.NewClient("delayed"), sent: map[int64]time.Duration{}}
	keep := "0"
	if c.Knobs.Tables != nil { // TableChecker compares the table with the log
		keep = "-1"
	}
	d.client.CreateTopicWith(delayedTopic, 1, int16(min(3, len(c.Nodes))), map[string]string{"cleanup.policy": "delete",
		"retention.ms": "-1", "retention.bytes": keep, config.DeliveryDelay: fmt.Sprint(c.Knobs.Delay.Milliseconds())}, func() {
		d.produce()
		d.fetch()
	})
	return d
}

// produce appends a record whose value is the time, and whose timestamp is long past.
func (d *Delayed) produce() {
	if d.w.stopped {
		return
	}
	again := func() { d.c.After(300*time.Millisecond, d.produce) }
	d.client.leader(delayedTopic, 0, func(addr string) {
		if addr == "" {
			again()
			return
		}
		now, b := d.c.Now, batch.NewBuilder(batch.Params{})
		b.Add(1, nil, strconv.AppendInt(nil, int64(now), 10))
		d.client.Ask(addr, &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 2000, Topics: []kmsg.ProduceRequestTopic{{
			Topic: delayedTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}}}}, func(r kmsg.Response, err error) {
			if err == nil {
				if p := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]; p.ErrorCode == 0 {
					d.sent[p.BaseOffset], d.end = now, p.BaseOffset+1
				}
			}
			again()
		})
	})
}

// fetch reads from any node, so also from followers.
func (d *Delayed) fetch() {
	req := kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.SessionEpoch = -1
	req.MinBytes = 1
	req.MaxWaitMillis = 500
	req.Topics = []kmsg.FetchRequestTopic{{Topic: delayedTopic, Partitions: []kmsg.FetchRequestTopicPartition{
		{FetchOffset: d.next, PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: -1}}}}
	d.client.Ask(d.client.anyBroker(), req, func(resp kmsg.Response, err error) {
		if f, ok := resp.(*kmsg.FetchResponse); ok && err == nil && len(f.Topics) > 0 {
			d.take(&f.Topics[0].Partitions[0])
		}
		d.c.After(100*time.Millisecond, d.fetch)
	})
}

func (d *Delayed) take(p *kmsg.FetchResponseTopicPartition) {
	if kerror.Code(p.ErrorCode) == kerror.OffsetOutOfRange { // the offset was deleted, or a follower is behind
		d.skipDeleted()
	}
	for h, raw := range batch.Split(p.RecordBatches) {
		for r := range batch.Records(raw) {
			sent, _ := strconv.ParseInt(string(r.Value), 10, 64)
			d.check("read", int64(r.Offset), time.Duration(sent), h.LeaderEpoch)
			d.next, d.read = int64(r.Offset)+1, d.read+1
		}
	}
}

// skipDeleted moves on to the log start.
func (d *Delayed) skipDeleted() {
	d.client.leader(delayedTopic, 0, func(addr string) {
		if addr == "" {
			return
		}
		d.client.Ask(addr, &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: delayedTopic,
			Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -2}}}}}, func(r kmsg.Response, err error) {
			for ; err == nil && d.next < r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset; d.next++ {
				if sent, acked := d.sent[d.next]; acked {
					d.check("deleted", d.next, sent, kafka.NoLeaderEpoch)
				}
			}
		})
	})
}

// check fails the run if a record was read or deleted before its delay elapsed. There is one exception: a leader
// elected after a clock jump may have only the record's timestamp to go by.
func (d *Delayed) check(what string, offset int64, sent time.Duration, epoch kafka.LeaderEpoch) {
	excused := d.c.jumped > 0 && d.c.jumped > sent-clockLag && epoch != d.epoch()
	if waited := d.c.Now - sent; waited < d.c.Knobs.Delay && !excused {
		d.c.Fail("offset %d was %s after %v, and the delay is %v", offset, what, waited, d.c.Knobs.Delay)
	}
}

// epoch returns the latest leader epoch that a running node knows.
func (d *Delayed) epoch() (latest kafka.LeaderEpoch) {
	for _, n := range d.c.Nodes {
		if v := n.View(); v != nil && v.Image().Topics[delayedTopic] != nil {
			latest = max(latest, v.Leader(v.Image().Topics[delayedTopic].Partitions[0].Group).Epoch())
		}
	}
	return latest
}

// Verify waits until all that was acknowledged is read or deleted, and returns how many records were read.
func (d *Delayed) Verify() int {
	if d == nil || d.c.Violation != nil {
		return 0
	}
	if !d.c.RunUntil(time.Minute, func() bool { return d.next >= d.end }) {
		d.c.Fail("offsets %d to %d of the delayed topic did not become readable", d.next, d.end-1)
	}
	return d.read
}
