package replica

import (
	"maps"
	"math"
	"slices"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// window is how many batches of a producer are remembered. Kafka's producers have at most five in flight.
const window = 5

// producerBatch is one remembered batch of a producer.
type producerBatch struct {
	First     kafka.Sequence  `json:"First"`
	Last      kafka.Sequence  `json:"Last"`
	Base      kafka.Offset    `json:"Base"`
	End       kafka.Offset    `json:"End"` // offset of its last record
	Timestamp kafka.Timestamp `json:"Timestamp"`
}

// producer is the state of one producer id in this partition. It is immutable unless it is private, since several
// states of the log share it.
type producer struct {
	Epoch         kafka.ProducerEpoch `json:"Epoch"`
	Batches       []producerBatch     `json:"Batches"`       // oldest first, of Epoch only, at most window
	LastTimestamp kafka.Timestamp     `json:"LastTimestamp"` // of its last batch, as the client set it
	// Mark is when the leader first noticed that the producer was silent; 0 if it has appended since.
	// Producer ids expire by it.
	Mark kafka.Timestamp `json:"Mark"`
	// Coordinator is the epoch of the coordinator that wrote the last marker, plus one; 0 if there was none.
	Coordinator int32 `json:"Coordinator,omitempty"`
	// Ended is the timestamp of that marker: NoTimestamp if no coordinator wrote it, and 0 if an earlier release, which
	// ignores the field, stored the state. Without a marker, it is state.Forgotten as of the first batch.
	Ended kafka.Timestamp `json:"Ended,omitempty"`
	// Open is set if the producer has an open transaction here, which began at TxnFirst.
	Open     bool         `json:"Open,omitempty"`
	TxnFirst kafka.Offset `json:"TxnFirst,omitempty"`
	// MaySkip is set from a forced promotion until its next batch, since those in between may be lost.
	MaySkip bool `json:"MaySkip,omitempty"`

	// private is set while only one map refers to the producer and its Batches, so that apply may change them in place.
	private bool
}

// producers maps producer ids to their state (KIP-98, KIP-360). It is a function of the log.
type producers map[kafka.ProducerID]*producer

// clone copies only the map, and shares the producers. It is called for each flush, and a partition may know
// 100,000 producers.
func (ps producers) clone() producers {
	if len(ps) == 0 { // as in most partitions
		return nil
	}
	if len(ps) <= maxWithPrivate {
		ps.shareAll()
	}
	return maps.Clone(ps)
}

// maxWithPrivate is the size beyond which a map has no private producers, so that a clone need not visit them.
const maxWithPrivate = 256

// store adds or replaces a producer. A state's map grows only here.
func (ps *producers) store(id kafka.ProducerID, p *producer) {
	before := len(*ps)
	put(ps, id, p)
	switch {
	case before > maxWithPrivate:
		p.share()
	case len(*ps) > maxWithPrivate:
		ps.shareAll()
	}
}

func (ps producers) shareAll() {
	for _, p := range ps {
		p.share()
	}
}

// share makes a producer immutable. It does not write to one that is shared already, which other actors may be reading.
func (p *producer) share() {
	if p.private {
		p.private = false
	}
}

// mutable returns a producer that the caller may change, which it copies or adds if necessary.
func (ps *producers) mutable(id kafka.ProducerID) *producer {
	known := (*ps)[id]
	if known != nil && known.private {
		return known
	}
	p := &producer{}
	if known != nil {
		*p = *known
		p.Batches = slices.Clone(known.Batches)
	}
	p.private = true
	ps.store(id, p)
	return p
}

// plus adds to a sequence; it wraps from 2^31-1 to 0.
func plus(s kafka.Sequence, n int32) kafka.Sequence {
	if int64(s)+int64(n) > math.MaxInt32 {
		return kafka.Sequence(int64(s) + int64(n) - math.MaxInt32 - 1)
	}
	return s + kafka.Sequence(n)
}

// after reports whether a sequence is later than another.
func after(s, other kafka.Sequence) bool {
	by := (s - other) & math.MaxInt32 // they wrap
	return by > 0 && by < 1<<30
}

// maySkip reports whether the producer's next batch may have any later sequence. p may be nil.
func (p *producer) maySkip() bool { return p == nil || p.MaySkip }

func (p *producer) lastSequence() (kafka.Sequence, bool) {
	if n := len(p.Batches); n > 0 {
		return p.Batches[n-1].Last, true
	}
	return -1, false
}

// check checks a batch before it is proposed. It returns the original if the batch is a duplicate, an error,
// or nil and None if the batch may be appended.
func (ps producers) check(h *batch.Header) (*producerBatch, kerror.Code) {
	if h.ProducerID == kafka.NoProducer {
		return nil, kerror.None
	}
	p := ps[h.ProducerID]
	if p == nil {
		return nil, kerror.None // unknown producers begin with any sequence, as in Kafka since 2.5
	}
	if h.ProducerEpoch < p.Epoch {
		return nil, kerror.InvalidProducerEpoch
	}
	if h.BaseSequence == -1 && h.Transactional() { // offset commits, which have no sequence numbers
		return nil, kerror.None
	}
	if h.ProducerEpoch > p.Epoch {
		if h.BaseSequence != 0 && !p.MaySkip {
			return nil, kerror.OutOfOrderSequenceNumber
		}
		return nil, p.admits(h)
	}
	last := plus(h.BaseSequence, h.LastDelta)
	for i := range p.Batches {
		if b := &p.Batches[i]; b.First == h.BaseSequence && b.Last == last {
			return b, kerror.None
		}
	}
	// Without batches, as after a marker that raised the epoch, the next sequence is 0.
	if s, _ := p.lastSequence(); plus(s, 1) != h.BaseSequence && (!p.MaySkip || !after(h.BaseSequence, s)) {
		return nil, kerror.OutOfOrderSequenceNumber
	}
	return nil, p.admits(h)
}

// admits refuses a new batch outside of the producer's open transaction. It does not apply to retries of
// batches that are in the log.
func (p *producer) admits(h *batch.Header) kerror.Code {
	if p.Open && !h.Transactional() {
		return kerror.InvalidTxnState
	}
	return kerror.None
}

// apply applies an appended batch, and reports whether it is an abort marker.
func (ps *producers) apply(h *batch.Header, raw []byte) (aborted bool) {
	if h.ProducerID == kafka.NoProducer {
		return false
	}
	p := ps.mutable(h.ProducerID)
	if p.Epoch != h.ProducerEpoch {
		p.Epoch, p.Batches = h.ProducerEpoch, nil
	}
	p.LastTimestamp, p.Mark, p.MaySkip = h.MaxTimestamp, 0, false
	if h.Control() {
		return p.end(h, raw) && h.Transactional()
	}
	if h.Transactional() && !p.Open {
		p.Open, p.TxnFirst = true, h.BaseOffset
	}
	if h.BaseSequence == -1 && h.Transactional() {
		return false
	}
	before := p.Batches[max(0, len(p.Batches)+1-window):]
	if cap(p.Batches) == len(before) { // append would double the capacity
		p.Batches = make([]producerBatch, 0, len(before)+1)
	}
	p.Batches = append(p.Batches[:0], before...)
	p.Batches = append(p.Batches, producerBatch{h.BaseSequence, plus(h.BaseSequence, h.LastDelta), h.BaseOffset, h.LastOffset(), h.MaxTimestamp})
	return false
}

// expire marks the producers that were silent since the last call, and removes those that were marked before
// a time. It returns the timestamp of their newest marker.
func (ps producers) expire(now, before kafka.Timestamp) (forgotten kafka.Timestamp) {
	for id, p := range ps {
		switch {
		case p.Open: // its marker will come
		case p.Mark == 0:
			marked := *p
			marked.Mark = now
			ps[id] = &marked
		case p.Mark < before:
			if p.transactional() {
				forgotten = max(forgotten, p.Ended, p.LastTimestamp)
			}
			delete(ps, id)
		}
	}
	return forgotten
}

// ids returns the producer ids, sorted.
func (ps producers) ids() []kafka.ProducerID { return slices.Sorted(maps.Keys(ps)) }
