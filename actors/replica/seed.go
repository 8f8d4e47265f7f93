package replica

import (
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

// Seed turns the state of a partition in a restore point into the first checkpoint of a new group. All replicas of
// the group derive the same state, except that one may name a tiered object and another its copy.
type Seed struct{ state *state }

// DecodeSeed decodes a checkpoint of a restore point in the object store at source. tiered, unless nil, has its
// tiered objects or copies of them.
func DecodeSeed(checkpoint []byte, tiered []remote.Object, source string) (*Seed, error) {
	if len(checkpoint) == 0 {
		return &Seed{newState()}, nil
	}
	c, err := decodeCheckpoint(checkpoint)
	if err != nil {
		return nil, err
	}
	if tiered != nil && c.State.Tier != nil {
		c.State.Tier.Objects = tiered
	}
	c.State.Tier = c.State.Tier.Inherit(source)
	return &Seed{c.State}, nil
}

// LogStart returns the log start offset.
func (s *Seed) LogStart() int64 { return int64(s.state.LogStart) }

// Local returns the offsets that must be in local segments.
func (s *Seed) Local() (from, to int64) {
	return max(int64(s.state.LogStart), s.state.Tier.Value().End), int64(s.state.NextOffset)
}

// Mirrors reports whether the log is a mirror, whose transactions are its source's.
func (s *Seed) Mirrors() bool { return s.state.Mirror.copying() }

// StopMirror stops mirroring into a log that was restored without some of the restore point's records.
func (s *Seed) StopMirror() {
	s.state.Mirror.stop("the mirror was restored without some of its records")
}

// Unlink makes a mirror or a fenced log an ordinary one. An empty mirror state stays, since batches may still have
// another cluster's epochs.
func (s *Seed) Unlink() {
	if s.state.Mirror != nil {
		s.state.Mirror = &mirrorState{}
	}
}

// Marker is a transaction marker. An abort marker comes with its row for the index of aborted transactions.
type Marker struct {
	Batch []byte
	Abort *segment.AbortedTxn
}

// EndTransactions returns a marker for each open transaction, to be appended to the log, and forgets all producers. It
// is for a log that no transaction coordinator knows.
func (s *Seed) EndTransactions(commits func(kafka.ProducerID) bool, epoch kafka.LeaderEpoch,
	now kafka.Timestamp) (markers []Marker) {
	open := openOf(s.state)
	for _, id := range s.state.Producers.ids() {
		if !s.state.Producers[id].Open {
			continue
		}
		m := Marker{Batch: s.state.Producers.marker(id, commits(id), now)}
		batch.Stamp(m.Batch, s.state.NextOffset, epoch)
		h, _ := batch.ParseHeader(m.Batch)
		s.state.applyBatch(&h, m.Batch)
		if row, aborted := open.Take(&h, m.Batch); aborted {
			m.Abort = &row
		}
		markers = append(markers, m)
	}
	s.state.Producers = nil
	return markers
}

// OpenSegment describes the batches since the last roll.
type OpenSegment struct {
	Bytes int64           `json:"Bytes,omitempty"`
	First kafka.Timestamp `json:"First,omitempty"`
	Max   kafka.Timestamp `json:"Max,omitempty"`
}

// Checkpoint returns the checkpoint of the new group, whose segments end at last.
func (s *Seed) Checkpoint(last wal.Position, voters []wal.ReplicaID, open OpenSegment) []byte {
	if open.Bytes == 0 {
		open.First, open.Max = kafka.NoTimestamp, kafka.NoTimestamp
	}
	s.state.OpenBytes = open.Bytes
	s.state.OpenFirst = open.First
	s.state.OpenMax = open.Max
	return newCheckpoint(s.state, last, confOf(voters)).encode()
}
