package replica

import (
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/tier"
)

// Rebuilt derives the checkpoint of a repaired replica from its old one and the batches that are left.
type Rebuilt struct{ state *state }

// NewRebuilt continues a checkpoint with the commands after it. Without a checkpoint, the log begins at start.
func NewRebuilt(checkpoint []byte, commands []wal.Entry, start, end int64) (*Rebuilt, error) {
	s := newState()
	s.LogStart = kafka.Offset(start)
	if len(checkpoint) > 0 {
		c, err := decodeCheckpoint(checkpoint)
		if err != nil {
			return nil, err
		}
		s = c.State
	}
	covered := s.NextOffset
	s.NextOffset = kafka.Offset(end)
	for i := range commands {
		c := decodeCommand(&commands[i])
		beyond := c.Kind == cmdTier && c.Tier.Append != nil && c.Tier.Append.Next > end
		alwaysApplies := c.Kind == cmdAdvanceLogStart || c.Kind == cmdMirror || c.Kind == cmdDelay || c.Kind == cmdTrackRecordsEnd
		if alwaysApplies || (c.Kind == cmdTier && !beyond) {
			s.applyCommand(c)
		}
	}
	s.NextOffset = covered
	return &Rebuilt{s}, nil
}

// Needed returns the offset below which records are deleted, or in the object store.
func (r *Rebuilt) Needed() int64 { return max(int64(r.state.LogStart), r.state.Tier.Value().End) }

// Add applies the next batch, unless the old checkpoint covers it.
func (r *Rebuilt) Add(h *batch.Header, data []byte) {
	if h.BaseOffset >= r.state.NextOffset {
		r.state.NextOffset = h.BaseOffset
		r.state.applyBatch(h, data)
	}
}

// Forget drops the producers' batches in a range of lost offsets. A batch with the same sequence would otherwise be
// acknowledged as their duplicate, and not be stored.
func (r *Rebuilt) Forget(from, to int64) {
	lost := func(b producerBatch) bool { return from <= int64(b.Base) && int64(b.Base) < to }
	changed := producers{}
	for id, p := range r.state.Producers {
		if slices.ContainsFunc(p.Batches, lost) {
			rest := *p
			rest.Batches = slices.DeleteFunc(slices.Clone(p.Batches), lost)
			changed[id] = &rest
		}
	}
	r.state.Producers.set(changed)
}

// Checkpoint returns the checkpoint of sealed segments that end at an entry and an offset.
func (r *Rebuilt) Checkpoint(last wal.Position, end int64, voters []wal.ReplicaID) []byte {
	r.state.NextOffset = kafka.Offset(end)
	r.state.applyCommand(command{Kind: cmdRoll})
	r.state.dropEpochs()
	if d := r.state.Delay; d != nil { // the offsets of a lost end are used again
		r.state.applyCommand(delayCommand(d.Ms, min(d.Released, r.state.NextOffset)))
	}
	return newCheckpoint(r.state, last, confOf(voters)).encode()
}

// Mirror applies the topic's mirror state m, which may be nil, in case the old checkpoint was lost. State that only the log
// has is kept; the leader later reinstates it in the metadata. If the repair has altered the records, mirroring stops.
func (r *Rebuilt) Mirror(m *cluster.Mirror, altered bool) {
	if m.IsCopy() {
		r.state.applyMirror(&mirrorChange{Copy: m.Generation})
	}
	if altered {
		r.state.Mirror.stop("a repair could not recover all records of the mirror")
	}
}

// Delay gives the log its topic's delivery delay. If the old checkpoint is lost, timestamps tell which records are due.
func (r *Rebuilt) Delay(ms int64) {
	if r.state.Delay == nil {
		r.state.applyCommand(delayCommand(ms, r.state.LogStart))
	}
}

// SearchStore makes leaders from a term on look for lost records in the object store.
func (r *Rebuilt) SearchStore(term wal.Term) { r.state.Repaired = term }

// WasTiered reports whether a checkpoint is that of a partition with records in the object store.
func WasTiered(checkpoint []byte) bool {
	c, err := decodeCheckpoint(checkpoint)
	return err == nil && (c.State.Tier.Value().End > 0 || c.State.Tier.Branch() > 0 ||
		(c.State.Tier == nil && c.State.Repaired > 0))
}

// Ended reports whether the old checkpoint covers the marker of a producer's record. It must precede Add.
func (r *Rebuilt) Ended(id kafka.ProducerID, offset int64) bool {
	p := r.state.Producers[id]
	return offset < int64(r.state.NextOffset) && (p == nil || !p.Open || int64(p.TxnFirst) > offset)
}

// EndsInTransaction reports whether a transaction is open after a checkpoint and the intact entries that follow it.
func EndsInTransaction(checkpoint []byte, tail []wal.Entry) bool {
	var all producers
	if c, err := decodeCheckpoint(checkpoint); err == nil {
		all = c.State.Producers
	}
	for _, e := range tail {
		if e.Type == wal.EntryNormal && batch.Intact(e.Data) {
			h, _ := batch.ParseHeader(e.Data)
			all.apply(&h, e.Data)
		}
	}
	return slices.ContainsFunc(all.ids(), func(id kafka.ProducerID) bool { return all[id].Open })
}

// UploadedAs returns the topic id in the key of a group's newest object, or zero.
func UploadedAs(g wal.GroupID, checkpoint []byte, commands []wal.Entry) (id kafka.TopicID) {
	var s tier.State
	if c, err := decodeCheckpoint(checkpoint); err == nil {
		s.Objects = c.State.Tier.Value().Objects
	}
	for i := range commands {
		if c := decodeCommand(&commands[i]); c.Kind == cmdTier && c.Tier.Append != nil {
			s.Objects = append(s.Objects, *c.Tier.Append)
		}
	}
	for _, o := range s.Objects {
		if k, ok := tier.ParseKey(o.Key); ok && o.Store == "" && k.Group == g {
			id = k.Topic
		}
	}
	return id
}
