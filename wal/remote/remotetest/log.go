package remotetest

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/segment"
)

// Log is a partition's batches, and the rows of its abort markers.
type Log struct {
	Batches [][]byte
	Headers []batch.Header
	Aborted []segment.AbortedTxn
	Next    int64
}

// NewLog returns n batches of one to three records with values of up to size bytes and timestamps out of order. Most
// belong to transactions, some of them long. With gaps, offsets are left out as by compaction.
func NewLog(random *rand.Rand, n, size int, gaps bool) *Log {
	l, value := &Log{}, make([]byte, size)
	for i := range value {
		value[i] = byte(random.Uint32())
	}
	var open segment.OpenTxns
	for range n {
		if gaps && random.IntN(4) == 0 {
			l.Next += random.Int64N(20)
		}
		at := func() kafka.Timestamp { return kafka.Timestamp(l.Next + random.Int64N(int64(2*n))) }
		p := batch.Producer{ID: kafka.ProducerID(random.IntN(4))}
		var b []byte
		if p.ID > 0 && random.IntN(int(p.ID*p.ID)+1) == 0 {
			b = batch.BuildMarker(p, batch.Marker{Commit: random.IntN(3) == 0}, at())
		} else {
			builder := batch.NewBuilder(batch.Params{Producer: &p, Transactional: p.ID > 0})
			for range 1 + random.IntN(3) {
				builder.Add(at(), nil, value[random.IntN(size):])
			}
			b = builder.Build()
		}
		batch.Stamp(b, kafka.Offset(l.Next), 1)
		h, _ := batch.ParseHeader(b)
		if a, aborted := open.Take(&h, b); aborted {
			l.Aborted = append(l.Aborted, a)
		}
		l.Batches = append(l.Batches, b)
		l.Headers = append(l.Headers, h)
		l.Next = int64(h.NextOffset())
	}
	return l
}

// Find returns the position of the first batch that ends after an offset, or the number of batches.
func (l *Log) Find(offset int64) int {
	i, _ := slices.BinarySearchFunc(l.Headers, offset, func(h batch.Header, offset int64) int {
		return cmp.Compare(int64(h.LastOffset()), offset)
	})
	return i
}

// AbortedIn returns the aborted transactions that overlap [from, to), in the order in which they began.
func (l *Log) AbortedIn(from, to int64) (out []segment.AbortedTxn) {
	for _, a := range l.Aborted {
		if a.Within(from, to) {
			out = append(out, a)
		}
	}
	slices.SortFunc(out, func(a, b segment.AbortedTxn) int { return cmp.Compare(a.First, b.First) })
	return out
}

// Search returns the first record from an offset on with at least a timestamp, or -1 and -1, and the largest timestamp
// of all those records.
func (l *Log) Search(from, want int64) (offset, timestamp, largest int64) {
	offset = -1
	timestamp = -1
	largest = -1
	for _, b := range l.Batches[l.Find(from):] {
		for r := range batch.Records(b) {
			if int64(r.Offset) < from {
				continue
			}
			largest = max(largest, int64(r.Timestamp))
			if offset < 0 && largest >= want {
				offset, timestamp = int64(r.Offset), largest
			}
		}
	}
	return offset, timestamp, largest
}
