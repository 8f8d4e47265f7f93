package replica

import (
	"slices"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// producersPerCommand keeps a cmdSetProducers at about half a megabyte.
const producersPerCommand = 1000

// adopted returns the commands that update the producer state after tiered objects were adopted. They forget the batches at
// or above the offset replaced, and add the batches in found.
//
// All transactions in tiered objects have ended, so none is opened. A transactional producer's epoch is not raised either:
// its coordinator may have lost that epoch, and would then be fenced or assign it again.
func (ps producers) adopted(replaced kafka.Offset, found map[kafka.ProducerID][]batch.Header) (out []command) {
	next := producers{}
	for id, p := range ps {
		p.share()
		if cut := p.before(replaced); cut != p {
			next[id] = cut
		}
	}
	for id, headers := range found {
		for _, h := range headers {
			p := next[id]
			if p == nil {
				p = ps[id]
			}
			if p.follows(&h) {
				next[id], h.Attributes = p, 0
				next.apply(&h, nil)
			}
		}
	}
	for ids := range slices.Chunk(next.ids(), producersPerCommand) {
		c := command{Kind: cmdSetProducers, Producers: &producers{}}
		for _, id := range ids {
			(*c.Producers)[id] = next[id]
		}
		out = append(out, c)
	}
	return out
}

// follows reports whether an adopted batch continues the producer's state, and so should be recorded in it. p may be nil.
func (p *producer) follows(h *batch.Header) bool {
	if p == nil {
		return !h.Transactional()
	}
	if n := len(p.Batches); n > 0 && h.BaseOffset <= p.Batches[n-1].Base {
		return false
	}
	return h.ProducerEpoch == p.Epoch || (h.ProducerEpoch > p.Epoch && !h.Transactional())
}

// before returns a producer without its batches from an offset on.
func (p *producer) before(offset kafka.Offset) *producer {
	i := slices.IndexFunc(p.Batches, func(b producerBatch) bool { return b.Base >= offset })
	if i < 0 {
		return p
	}
	cut := *p
	cut.Batches = p.Batches[:i:i]
	return &cut
}

// set applies cmdSetProducers. An idempotent producer without batches is forgotten, so that any sequence may follow.
func (ps *producers) set(changed producers) {
	for id, p := range changed {
		if len(p.Batches) == 0 && !p.transactional() {
			delete(*ps, id)
		} else {
			ps.store(id, p)
		}
	}
}

// cut forgets the batches from an offset on.
func (ps *producers) cut(offset kafka.Offset) {
	for _, c := range ps.adopted(offset, nil) {
		ps.set(*c.Producers)
	}
}

// marker returns a marker in a producer's present epoch.
func (ps producers) marker(id kafka.ProducerID, commit bool, now kafka.Timestamp) []byte {
	who := batch.Producer{ID: id}
	if p := ps[id]; p != nil {
		who.Epoch = p.Epoch
	}
	return batch.BuildMarker(who, batch.Marker{Commit: commit}, now)
}
