//go:build e2e

package actortest

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// servedLog is what a read_committed consumer gets of a partition.
type servedLog struct {
	start, stable, end int64
	epoch              kafka.LeaderEpoch
	records            []servedRecord
}

type servedRecord struct {
	offset     int64
	epoch      kafka.LeaderEpoch
	key, value []byte
}

// readCommitted reads a partition up to its last stable offset.
func (w *lossClients) readCommitted(topic string, p *cluster.Partition) *servedLog {
	w.t.Helper()
	log := &servedLog{}
	leader := func() (addr string) { addr, log.epoch = w.LeaderOf(p); return addr }
	list := kmsg.NewPtrListOffsetsRequest()
	list.Version, list.Topics = 4, []kmsg.ListOffsetsRequestTopic{{Topic: topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{
			{Partition: int32(p.Index), Timestamp: -2, CurrentLeaderEpoch: -1}}}}
	w.Ask(leader, list, func(r kmsg.Response) bool {
		a := r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		log.start = a.Offset
		return a.ErrorCode == 0
	})
	req := kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.MaxBytes = 1 << 24
	req.SessionEpoch = -1
	req.IsolationLevel = 1
	req.MaxWaitMillis = 500
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{
		{Partition: int32(p.Index), FetchOffset: log.start, PartitionMaxBytes: 1 << 24, CurrentLeaderEpoch: -1}}}}
	next := &req.Topics[0].Partitions[0].FetchOffset
	for done := false; !done; {
		w.Ask(leader, req, func(r kmsg.Response) bool {
			a := &r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
			from := *next
			if a.ErrorCode == 0 {
				*next = log.add(a, from)
				log.stable, log.end, done = a.LastStableOffset, a.HighWatermark, *next >= a.LastStableOffset
			}
			return done || *next > from
		})
	}
	return log
}

// add adds the committed records of a response, and returns the next offset.
func (l *servedLog) add(a *kmsg.FetchResponseTopicPartition, next int64) int64 {
	pending, aborting := a.AbortedTransactions, map[kafka.ProducerID]bool{}
	for h, raw := range batch.Split(a.RecordBatches) {
		pending = slices.DeleteFunc(pending, func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			begun := t.FirstOffset <= int64(h.LastOffset())
			aborting[kafka.ProducerID(t.ProducerID)] = aborting[kafka.ProducerID(t.ProducerID)] || begun
			return begun
		})
		if h.Control() {
			if m, _ := batch.ParseMarker(raw); !m.Commit {
				delete(aborting, h.ProducerID)
			}
		} else if !h.Transactional() || !aborting[h.ProducerID] {
			for r := range batch.Records(raw) {
				if int64(r.Offset) >= next {
					l.records = append(l.records,
						servedRecord{int64(r.Offset), h.LeaderEpoch, bytes.Clone(r.Key), bytes.Clone(r.Value)})
				}
			}
		}
		next = int64(h.NextOffset())
	}
	return next
}

// below returns the records below an offset. Of a compacted log it returns only those that compaction must keep.
func (l *servedLog) below(end int64, compacted bool) (out []string) {
	newest := map[string]int64{}
	for _, r := range l.records {
		if r.offset < end {
			newest[string(r.key)] = r.offset
		}
	}
	for _, r := range l.records {
		if r.offset < end && (!compacted || (newest[string(r.key)] == r.offset && r.value != nil)) {
			out = append(out, fmt.Sprintf("%d in epoch %d: %q=%q", r.offset, r.epoch, r.key, r.value))
		}
	}
	return out
}

// readAll reads all partitions of the topics that are not internal.
func (w *lossClients) readAll() map[string][]*servedLog {
	w.t.Helper()
	w.Await("metadata", func() bool { return w.Newest() != nil && len(w.Newest().Topics) > 0 })
	im, logs := w.Newest(), map[string][]*servedLog{}
	for _, name := range slices.Sorted(maps.Keys(im.Topics)) {
		if t := im.Topics[name]; !t.Internal {
			for _, p := range t.Partitions {
				logs[name] = append(logs[name], w.readCommitted(name, p))
			}
		}
	}
	return logs
}
