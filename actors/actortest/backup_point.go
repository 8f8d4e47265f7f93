package actortest

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/transaction"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

type topicPartition struct {
	topic string
	index int32
}

type groupPartition struct {
	group     string
	partition topicPartition
}

// point is a restore point as a read_committed consumer would see it after a restore.
type point struct {
	partial    bool
	committing []kafka.ProducerID
	logs       map[topicPartition]pointLog
}

type pointLog struct {
	end     int64
	records []batch.Record
	open    []kafka.ProducerID // producers whose transaction has no marker yet
}

func readPoint(ctx context.Context, s objectstore.Store, id string) (*point, error) {
	m, err := restorepoint.Load(ctx, s, id)
	if err != nil {
		return nil, err
	}
	c, err := m.ReadCatalog(ctx, s)
	if err != nil {
		return nil, err
	}
	p := &point{partial: m.Absent > 0, committing: c.Committing, logs: map[topicPartition]pointLog{}}
	names, partitions := map[kafka.TopicID]string{}, 0
	for _, t := range c.Topics {
		names[t.ID], partitions = t.Name, partitions+int(t.Partitions)
	}
	err = m.EachPartition(ctx, s, func(row *restorepoint.Partition) (err error) {
		if names[row.Topic] == "" { // the topic was deleted during the upload
			return nil
		}
		p.logs[topicPartition{names[row.Topic], int32(row.Index)}], err = p.readLog(ctx, s, row)
		return err
	})
	if err == nil && len(p.logs)+m.Absent != partitions {
		err = fmt.Errorf("it has %d of %d partitions", len(p.logs), partitions)
	}
	return p, err
}

func eachBatch(ctx context.Context, s objectstore.Store, list []remote.Object, start int64, visit func([]byte)) error {
	for _, o := range list[remote.Find(list, start):] {
		var err error
		if o.IsPage() {
			var rows []remote.Object
			rows, err = restorepoint.ReadPage(ctx, s, o)
			if err == nil {
				err = eachBatch(ctx, s, rows, start, visit)
			}
		} else {
			err = remote.Scan(o, func(at, n int64) ([]byte, error) {
				b := make([]byte, n)
				return b, s.ReadAt(ctx, o.Key, b, at)
			}, func(b []byte, _ *segment.AbortedTxn) error { visit(b); return nil })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *point) readLog(ctx context.Context, s objectstore.Store, row *restorepoint.Partition) (pointLog, error) {
	next := kafka.Offset(row.Start)
	var batches [][]byte
	err := eachBatch(ctx, s, slices.Concat(row.Tiered, row.Pieces), row.Start, func(raw []byte) {
		h, _ := batch.ParseHeader(raw)
		if h.NextOffset() <= next { // the first piece may overlap the last tiered object
			return
		}
		next = h.NextOffset()
		batches = append(batches, slices.Clone(raw))
	})
	records, open := splitCommitted(batches)
	log := pointLog{end: row.End, records: records, open: slices.Sorted(maps.Keys(open))}
	for _, id := range p.committing {
		log.records = append(log.records, open[id]...)
	}
	slices.SortFunc(log.records, func(a, b batch.Record) int { return int(a.Offset - b.Offset) })
	return log, err
}

// latest returns the last value of each key of an internal topic.
func (p *point) latest(topic string) map[string][]byte {
	values := map[string][]byte{}
	for at, log := range p.logs {
		for i := 0; at.topic == topic && i < len(log.records); i++ {
			values[string(log.records[i].Key)] = log.records[i].Value
		}
	}
	maps.DeleteFunc(values, func(_ string, v []byte) bool { return v == nil })
	return values
}

func (p *point) offsets() (map[groupPartition]int64, error) {
	out := map[groupPartition]int64{}
	for key, value := range p.latest(group.TopicName) {
		var k kmsg.OffsetCommitKey
		if binary.BigEndian.Uint16([]byte(key)) > 1 {
			continue
		}
		if err := k.ReadFrom([]byte(key)); err != nil {
			return nil, err
		}
		out[groupPartition{k.Group, topicPartition{k.Topic, k.Partition}}] = int64(binary.BigEndian.Uint64(value[2:]))
	}
	return out, nil
}

// examineTransactions checks that a restored coordinator would know every open transaction, and would commit exactly
// those that the catalog lists as committing.
func (p *point) examineTransactions() error {
	known := map[kafka.ProducerID][]topicPartition{}
	var committing []kafka.ProducerID
	for _, value := range p.latest(transaction.TopicName) {
		var v kmsg.TxnMetadataValue
		if err := v.ReadFrom(value); err != nil {
			return err
		}
		id := kafka.ProducerID(v.ProducerID)
		if v.State == kmsg.TransactionStatePrepareCommit {
			committing = append(committing, id)
		}
		for _, t := range v.Topics {
			for _, index := range t.Partitions {
				known[id] = append(known[id], topicPartition{t.Topic, index})
			}
		}
	}
	slices.Sort(committing)
	if !slices.Equal(committing, p.committing) {
		return fmt.Errorf("producers %v are committing, but the catalog says %v", committing, p.committing)
	}
	for at, log := range p.logs {
		for _, id := range log.open {
			if !slices.Contains(known[id], at) {
				return fmt.Errorf("no coordinator knows the open transaction of producer %d in %v", id, at)
			}
		}
	}
	return nil
}
