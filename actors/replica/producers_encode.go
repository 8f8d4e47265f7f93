package replica

import (
	"bytes"
	"slices"
	"strconv"

	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

// Every checkpoint lists all producers of its partition. Two things keep that cheap when there are very many:
// only those that changed are encoded again, and flushes get larger with the checkpoint.
const (
	// cachedProducers is the number of producers from which their encoding is kept between flushes.
	cachedProducers = 256
	// encodedProducerBytes is the size of a producer with one batch in a checkpoint.
	encodedProducerBytes = 140
	// flushPerCheckpoint is how many bytes of batches a flush should move for each byte of its checkpoint.
	flushPerCheckpoint = 8
)

// checkpointEncoder encodes the successive checkpoints of a replica, with the same result as checkpoint.encode.
// It runs in the segment writer, for one flush at a time.
type checkpointEncoder struct {
	last    producers
	entries []encodedProducer // of last, in the order of encoding/json
}

// encodedProducer is a member of the JSON object of producers. Its text is part of the last result, which the
// segment writer keeps anyway.
type encodedProducer struct {
	id            kafka.ProducerID
	state         *producer
	text          []byte
	transactional bool // copied from state, to avoid a CPU cache miss
}

func encodeProducer(id kafka.ProducerID, p *producer) encodedProducer {
	value := must.JSON(p)
	text := strconv.AppendInt(append(make([]byte, 0, len(value)+24), '"'), int64(id), 10)
	return encodedProducer{id, p, append(append(text, `":`...), value...), p.transactional()}
}

// encode returns the encoded checkpoint. Neither it nor the checkpoint's producers may be changed afterwards.
func (e *checkpointEncoder) encode(c *checkpoint) []byte {
	size := e.update(c.State.Producers)
	const field = `"Producers":{`
	frame := c.encodeWith(producers{},
		slices.ContainsFunc(e.entries, func(x encodedProducer) bool { return x.transactional }))
	at := bytes.Index(frame, []byte(field)) + len(field)
	out := append(make([]byte, 0, len(frame)+size), frame[:at]...)
	for i := range e.entries {
		if i > 0 {
			out = append(out, ',')
		}
		from := len(out)
		out = append(out, e.entries[i].text...)
		e.entries[i].text = out[from:]
	}
	return append(out, frame[at:]...)
}

// update brings the entries up to date, and returns the room that they need. Shared producers are immutable,
// so the same pointer means the same text.
func (e *checkpointEncoder) update(now producers) (size int) {
	kept := e.entries[:0]
	for _, x := range e.entries {
		p := now[x.id]
		if p == nil {
			continue
		}
		if p != x.state {
			x = encodeProducer(x.id, p)
		}
		kept, size = append(kept, x), size+len(x.text)+1
	}
	clear(e.entries[len(kept):])
	var added []encodedProducer
	if len(kept) < len(now) {
		for id, p := range now {
			if e.last[id] == nil {
				x := encodeProducer(id, p)
				added, size = append(added, x), size+len(x.text)+1
			}
		}
	}
	e.last, e.entries = now, mergeProducers(kept, added)
	return size
}

// mergeProducers inserts entries into sorted ones. The texts sort like their keys, since a quotation mark sorts
// before digits.
func mergeProducers(sorted, added []encodedProducer) []encodedProducer {
	slices.SortFunc(added, func(a, b encodedProducer) int { return bytes.Compare(a.text, b.text) })
	i := len(sorted) - 1
	all := append(sorted, added...)
	for j := len(added) - 1; j >= 0; {
		if i >= 0 && bytes.Compare(all[i].text, added[j].text) > 0 {
			all[i+j+1] = all[i]
			i--
		} else {
			all[i+j+1] = added[j]
			j--
		}
	}
	return all
}

// encoderOf returns the function that encodes the checkpoint of a flush.
func encoderOf(c *checkpoint) func() []byte {
	if len(c.State.Producers) < cachedProducers {
		c.State.encoder = nil
		return c.encode
	}
	if c.State.encoder == nil {
		c.State.encoder = &checkpointEncoder{}
	}
	e := c.State.encoder
	return func() []byte { return e.encode(c) }
}

// worthACheckpoint returns how many bytes of batches a flush should write to amortize the producers in its checkpoint.
func (ps producers) worthACheckpoint() int64 {
	return int64(len(ps)) * encodedProducerBytes * flushPerCheckpoint
}

// shareWith replaces producers by equal ones of another state. The end state and the flushed one are computed
// apart; sharing halves what the garbage collector has to mark.
func (ps producers) shareWith(other producers) {
	for id, p := range ps {
		if q := other[id]; q != nil && q != p && p.equal(q) {
			q.share()
			ps[id] = q
		}
	}
}

func (p *producer) equal(q *producer) bool {
	return p.Epoch == q.Epoch && p.LastTimestamp == q.LastTimestamp && p.Mark == q.Mark &&
		p.Coordinator == q.Coordinator && p.Open == q.Open && p.TxnFirst == q.TxnFirst && p.MaySkip == q.MaySkip &&
		p.Ended == q.Ended && slices.Equal(p.Batches, q.Batches)
}
