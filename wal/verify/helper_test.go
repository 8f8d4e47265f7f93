package verify

import (
	"fmt"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/internal/disktest"
	"chronik/wal/segment"
)

// small are options under which a few hundred bytes fill a file.
func small() wal.Options {
	return wal.Options{FileSize: 16 << 10, FirstFile: 12 << 10, Files: 4, Salt: 0x5a17}
}

// feed makes the entries of one partition.
type feed struct {
	name   string
	index  wal.Index
	term   wal.Term
	offset int64
	open   segment.OpenTxns // after what is in segments
}

func newFeed(g wal.GroupID) *feed { return &feed{name: fmt.Sprintf("topic-%d", g), term: 1} }

func (f *feed) now() kafka.Timestamp { return kafka.Timestamp(1000 + 7*f.offset) }

func (f *feed) batch(records int) segment.SegmentEntry {
	rs := make([]batch.Record, records)
	for i := range rs {
		rs[i] = batch.Record{Timestamp: f.now(), Key: fmt.Append(nil, i), Value: make([]byte, 20+i)}
	}
	producer := batch.Producer{ID: 4, Epoch: 1, Sequence: kafka.Sequence(f.offset)}
	return f.stamp(batch.Build(batch.Params{Producer: &producer}, rs))
}

// txn makes a batch of a producer's transaction.
func (f *feed) txn(id kafka.ProducerID) segment.SegmentEntry {
	params := batch.Params{Producer: &batch.Producer{ID: id, Epoch: 1}, Transactional: true}
	return f.stamp(batch.Build(params, []batch.Record{{Timestamp: f.now(), Value: []byte("v")}}))
}

// end makes the marker of a producer's transaction.
func (f *feed) end(id kafka.ProducerID, commit bool) segment.SegmentEntry {
	return f.stamp(batch.BuildMarker(batch.Producer{ID: id, Epoch: 1}, batch.Marker{Commit: commit}, f.now()))
}

func (f *feed) stamp(b []byte) segment.SegmentEntry {
	batch.Stamp(b, kafka.Offset(f.offset), kafka.LeaderEpoch(f.term))
	h, _ := batch.ParseHeader(b)
	e := f.other(false)
	e.Data, e.BaseOffset, e.LastOffset, e.MaxTimestamp = b, f.offset, int64(h.LastOffset()), int64(h.MaxTimestamp)
	f.offset = e.LastOffset + 1
	return e
}

// other makes an entry without records: a leader's first, or the command that seals a segment.
func (f *feed) other(roll bool) segment.SegmentEntry {
	f.index++
	e := segment.SegmentEntry{Entry: wal.Entry{Index: f.index, Term: f.term}, BaseOffset: -1, LastOffset: -1, Roll: roll}
	if roll {
		e.Data = []byte{commandByte, 1, 1}
	}
	return e
}

// rowsIn returns the rows of the abort markers among entries.
func rowsIn(open *segment.OpenTxns, es []segment.SegmentEntry) (rows []segment.AbortedTxn) {
	for _, e := range es {
		h, _ := batch.ParseHeader(e.Data)
		if a, aborted := open.Take(&h, e.Data); aborted {
			rows = append(rows, a)
		}
	}
	return rows
}

func mustCommit(t *testing.T, l *wal.Log, ws ...wal.Write) {
	t.Helper()
	disktest.Must(t, l.Commit(ws))
}

func mustAppend(t *testing.T, s *segment.Segments, a segment.SegmentAppend) segment.SegmentResult {
	t.Helper()
	res, err := s.Append(a)
	disktest.Must(t, err)
	return res
}
