package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// consume fetches over several connections, each of which reads a share of the partitions of one leader.
// Batches are counted by their headers and not decoded. Latencies are those of Fetch requests.
func consume(o options, m *meter) (result, error) {
	ts, err := leaders(o)
	if err == nil {
		ts, err = o.selectPartitions(ts)
	}
	if err != nil {
		return result{}, err
	}
	var starts, ends kadm.ListedOffsets
	if err := admin(o, func(ctx context.Context, a *kadm.Client) (err error) {
		if starts, err = a.ListStartOffsets(ctx, o.topic); err == nil {
			ends, err = a.ListEndOffsets(ctx, o.topic)
		}
		return err
	}); err != nil {
		return result{}, err
	}
	byNode, addrs := map[int32][]target{}, []string{}
	for _, t := range ts {
		if byNode[t.node] == nil {
			addrs = append(addrs, t.addr)
		}
		byNode[t.node] = append(byNode[t.node], t)
	}
	if err := reachable(o, addrs); err != nil {
		return result{}, err
	}
	m.begin()
	ctx, cancel := context.WithDeadline(context.Background(), m.until)
	defer cancel()
	errs := make(chan error, o.connections*len(byNode))
	var wg sync.WaitGroup
	for _, mine := range byNode {
		for i := range min(o.connections, len(mine)) {
			f := fetcher{o: o, lane: m.lane(), leader: map[int32]string{}, conns: map[string]*fetchConn{},
				next: map[int32]int64{}, start: map[int32]int64{}}
			for k := i; k < len(mine); k += o.connections {
				p := mine[k].partition
				f.leader[p] = mine[k].addr
				f.start[p] = starts[o.topic][p].Offset
				f.next[p] = f.start[p]
				if o.from == "end" {
					f.next[p] = ends[o.topic][p].Offset
				}
			}
			wg.Go(func() {
				if err := f.run(ctx); err != nil && ctx.Err() == nil {
					errs <- err
				}
			})
		}
	}
	wg.Wait()
	close(errs)
	if err := <-errs; err != nil {
		return result{}, err
	}
	r := m.result()
	if m.bytes.Load() == 0 && r.Refusals() > 0 {
		return result{}, fmt.Errorf("no records were read; errors: %v", r.Refused)
	}
	return r, nil
}

// fetcher reads partitions that have the same leader at the beginning. If some get another one, it reads from
// several.
type fetcher struct {
	o           options
	lane        *lane
	leader      map[int32]string // addresses
	conns       map[string]*fetchConn
	next, start map[int32]int64
}

func (f *fetcher) run(ctx context.Context) error {
	cl, err := dial(f.o)
	if err != nil {
		return err
	}
	defer cl.Close()
	// The client must know all brokers before the bootstrap broker may end. If this fails, look tries again.
	_, _ = kadm.NewClient(cl).BrokerMetadata(ctx)
	for ctx.Err() == nil && len(f.leader) > 0 {
		byNode := map[string][]int32{}
		for p, node := range f.leader {
			byNode[node] = append(byNode[node], p)
		}
		moved := ""
		for node, parts := range byNode {
			sent := time.Now()
			answer, err := f.fetch(ctx, node, parts)
			if err != nil { // the leader is gone and will have a successor, or the run is over
				moved = errClosed.Error()
			} else if err := f.take(sent, answer); kerr.IsRetriable(err) {
				moved = err.(*kerr.Error).Message
			} else if err != nil {
				return err
			}
		}
		if moved != "" && ctx.Err() == nil {
			f.lane.refuse(moved)
			f.look(ctx, cl)
		}
	}
	return nil
}

// fetch sends one request to a leader. The connection stays open until it fails or ctx ends.
func (f *fetcher) fetch(ctx context.Context, addr string, partitions []int32) (*kmsg.FetchResponse, error) {
	c := f.conns[addr]
	if c == nil {
		conn, err := f.o.credentials.Dial(addr, overtime)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		c = &fetchConn{Conn: conn}
		f.conns[addr] = c
	}
	_ = c.SetDeadline(time.Now().Add(overtime)) // in case the leader is frozen
	resp, err := c.roundTrip(f.ask(partitions))
	if err != nil {
		c.Close()
		delete(f.conns, addr)
	}
	return resp, err
}

func (f *fetcher) ask(partitions []int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = 100, 1, 50<<20, -1
	t := kmsg.NewFetchRequestTopic()
	t.Topic = f.o.topic
	for _, p := range partitions {
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition, part.FetchOffset, part.PartitionMaxBytes = p, f.next[p], 1<<20
		t.Partitions = append(t.Partitions, part)
	}
	req.Topics = append(req.Topics, t)
	return req
}

// look looks up the leaders, after a pause. A partition without a leader keeps its previous one and is tried
// again there.
func (f *fetcher) look(ctx context.Context, cl *kgo.Client) {
	select {
	case <-ctx.Done():
		return
	case <-time.After(retryPause):
	}
	ts, _ := leadersNow(ctx, kadm.NewClient(cl), f.o.topic)
	for _, t := range ts {
		if _, mine := f.leader[t.partition]; mine && t.node >= 0 {
			f.leader[t.partition] = t.addr
		}
	}
}

// take counts the batches in a response. It returns the error of a partition: one that ends the run if there
// is any, otherwise the last retriable one.
func (f *fetcher) take(sent time.Time, resp *kmsg.FetchResponse) (refused error) {
	now := time.Now()
	bytes, records, batches := 0, 0, 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); kerr.IsRetriable(err) {
				refused = err
				continue
			} else if errors.Is(err, kerr.OffsetOutOfRange) && f.o.from == "start" {
				return fmt.Errorf("partition %d: %w: retention deleted records before they were read", p.Partition, err)
			} else if err != nil {
				return fmt.Errorf("partition %d: %w", p.Partition, err)
			}
			next, whole := walk(p.RecordBatches)
			if next > f.next[p.Partition] {
				f.next[p.Partition] = next
			}
			bytes, records, batches = bytes+whole.bytes, records+whole.records, batches+whole.batches
			if f.o.from == "start" && f.next[p.Partition] >= p.HighWatermark {
				f.next[p.Partition] = f.start[p.Partition]
				if f.o.once {
					delete(f.leader, p.Partition)
				}
			}
		}
	}
	if bytes > 0 {
		f.lane.record(sent, now, batches, records, bytes)
	}
	return refused
}

// walk counts the complete batches in b by their headers, and returns the offset after them. The last batch
// may be cut off, and is then fetched again.
func walk(b []byte) (next int64, whole struct{ batches, records, bytes int }) {
	for len(b) >= 61 {
		size := int(binary.BigEndian.Uint32(b[8:])) + 12
		if size < 61 || size > len(b) {
			break
		}
		next = int64(binary.BigEndian.Uint64(b)) + int64(binary.BigEndian.Uint32(b[23:])) + 1
		whole.batches, whole.records, whole.bytes = whole.batches+1, whole.records+int(binary.BigEndian.Uint32(b[57:])), whole.bytes+size
		b = b[size:]
	}
	return next, whole
}
