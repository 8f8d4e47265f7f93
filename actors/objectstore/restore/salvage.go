package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

// salvage reads the pieces of a topic before it is restored, and finds the gaps that all its replicas must leave.
type salvage struct {
	open opener
	// partial turns missing or corrupt data into gaps instead of errors.
	partial bool
	visit   func(*batch.Header) // may be nil

	gaps    []cluster.Gap
	missing []string // describes them

	// State of the partition that is being read.
	index kafka.PartitionIndex
	name  string
	begun map[kafka.ProducerID]int64 // the first offsets of open transactions
}

func (s *salvage) topic(ctx context.Context, t *restorepoint.Topic, rows storedRows) error {
	var ahead objectstore.ReadAhead
	defer ahead.Close()
	for i := range kafka.PartitionIndex(t.Partitions) {
		if row := rows[restorepoint.PartitionID{Topic: t.ID, Index: i}]; row != nil {
			for _, o := range row.Pieces {
				planReads(&ahead, s.open, &o)
			}
		}
	}
	for i := range kafka.PartitionIndex(t.Partitions) {
		s.index = i
		s.name = fmt.Sprintf("%s-%d", t.Name, i)
		s.begun = map[kafka.ProducerID]int64{}
		row := rows[restorepoint.PartitionID{Topic: t.ID, Index: i}]
		if row == nil {
			s.gaps = append(s.gaps, cluster.Gap{Partition: i, Whole: true})
			s.missing = append(s.missing, s.name+": all records")
			continue
		}
		for _, o := range row.Pieces {
			if err := s.piece(&o, s.viewer(ctx, &ahead, &o)); err != nil {
				return err
			}
		}
	}
	return nil
}

// viewer is like getter, but each result is valid only until the next read.
func (s *salvage) viewer(ctx context.Context, ahead *objectstore.ReadAhead, o *remote.Object) remote.Get {
	return func(at, n int64) ([]byte, error) {
		store, err := s.open(o.Store)
		if err != nil {
			return nil, err
		}
		return ahead.View(ctx, store, o.Store, o.Key, at, n)
	}
}

// piece verifies a piece in the same chunks as a download, so that a gap spans only the corrupt chunk.
func (s *salvage) piece(o *remote.Object, get remote.Get) error {
	if o.Size <= remote.ChunkSize {
		return s.recordGap(o, o.Base, o.Next, remote.Scan(*o, get, s.batch))
	}
	index, err := readIndex(o, get)
	if err != nil {
		return s.recordGap(o, o.Base, o.Next, err)
	}
	for i := range index.Chunks() {
		from, to := index.ChunkOffsets(i)
		if err := s.recordGap(o, from, to, scanChunk(o, get, index, i, s.batch)); err != nil {
			return err
		}
	}
	return nil
}

func (s *salvage) batch(b []byte, _ *segment.AbortedTxn) error {
	h, _ := batch.ParseHeader(b) // it was verified
	if _, open := s.begun[h.ProducerID]; h.Control() {
		delete(s.begun, h.ProducerID)
	} else if h.Transactional() && !open {
		s.begun[h.ProducerID] = int64(h.BaseOffset)
	}
	if s.visit != nil {
		s.visit(&h)
	}
	return nil
}

// recordGap records the offsets [from, to) as a gap if the restore is partial and err means missing or corrupt data.
// Otherwise it returns err. Transactions that are open at the gap are dropped too: without its marker, an aborted one
// would look committed.
func (s *salvage) recordGap(o *remote.Object, from, to int64, err error) error {
	if !s.partial || !restorepoint.Damaged(err) {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(s.begun)) {
		s.gaps = append(s.gaps, cluster.Gap{Partition: s.index, From: s.begun[id], To: from, Producer: &id})
		s.missing = append(s.missing, fmt.Sprintf("%s: records of producer %d at offsets %d to %d "+
			"(the outcome of their transaction is unknown)", s.name, id, s.begun[id], from-1))
	}
	clear(s.begun)
	s.gaps = append(s.gaps, cluster.Gap{Partition: s.index, From: from, To: to})
	s.missing = append(s.missing, fmt.Sprintf("%s: offsets %d to %d (object %s)", s.name, from, to-1, o.Name()))
	return nil
}
