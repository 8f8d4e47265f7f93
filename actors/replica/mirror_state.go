package replica

import (
	"cmp"
	"fmt"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// mirrorState is the replicated state of a partition that is or was a mirror, or was fenced against writes.
type mirrorState struct {
	// These are the latest mirror generations (see cluster.Mirror) in which the log was fenced, accepted batches from the
	// source, stopped accepting them, and became writable, respectively. Promoted <= Sealed.
	Fenced   uint32 `json:"Fenced,omitempty"`
	Copied   uint32 `json:"Copied,omitempty"`
	Sealed   uint32 `json:"Sealed,omitempty"`
	Promoted uint32 `json:"Promoted,omitempty"`
	// Term is the latest Raft term in which a leader copied from the source. A new batch comes from the source if and only
	// if its leader epoch is below Term.
	Term wal.Term `json:"Term,omitempty"`
	// Last identifies the log's last batch if it came from the source, and is zero otherwise.
	Last mirroredBatch `json:"Last,omitzero"`
	// Gaps is set if the open segment has offset gaps.
	Gaps bool `json:"Gaps,omitempty"`

	// See message.MirrorPosition.
	Synced        kafka.Timestamp              `json:"Synced,omitempty"`
	Stopped       string                       `json:"Stopped,omitempty"`
	MissingBefore kafka.Offset                 `json:"MissingBefore,omitempty"`
	KeysDoubted   kafka.Offset                 `json:"KeysDoubted,omitempty"`
	PromotedAt    kafka.Offset                 `json:"PromotedAt,omitempty"`
	Aborted       []message.AbortedByPromotion `json:"Aborted,omitempty"`
	FirstCopy     message.FirstCopy            `json:"FirstCopy,omitzero"`
}

type mirroredBatch struct {
	End   kafka.Offset      `json:"End"`
	Epoch kafka.LeaderEpoch `json:"Epoch"`
	CRC   uint32            `json:"CRC"`
}

// mirrorChange is the body of a cmdMirror. Zero fields change nothing.
type mirrorChange struct {
	Fence uint32 `json:"Fence,omitempty"`
	// Copy and Term precede the first batch that a leader copies.
	Copy uint32   `json:"Copy,omitempty"`
	Term wal.Term `json:"Term,omitempty"`
	// A promotion is Seal, a marker for each of the source's open transactions, and Promote. Any leader can finish it.
	Seal    uint32       `json:"Seal,omitempty"`
	SealAt  kafka.Offset `json:"SealAt,omitempty"`
	Promote uint32       `json:"Promote,omitempty"`
	// Forced lets each producer skip the sequences that were lost with the source, or purged there.
	Forced bool `json:"Forced,omitempty"`
	// Producers without an open transaction are forgotten if their id is below ForgetBelow, or their last timestamp
	// before ForgetBefore.
	ForgetBelow   kafka.ProducerID  `json:"ForgetBelow,omitempty"`
	ForgetBefore  kafka.Timestamp   `json:"ForgetBefore,omitempty"`
	Synced        kafka.Timestamp   `json:"Synced,omitempty"`
	Stop          string            `json:"Stop,omitempty"`
	MissingBefore kafka.Offset      `json:"MissingBefore,omitempty"`
	KeysDoubted   kafka.Offset      `json:"KeysDoubted,omitempty"` // needs feature level 5
	FirstCopy     message.FirstCopy `json:"FirstCopy,omitzero"`    // needs feature level 7
}

// value returns a copy of the state. Like generation, copying, stop and follow, it accepts a nil receiver.
func (m *mirrorState) value() mirrorState {
	if m == nil {
		return mirrorState{}
	}
	return *m
}

// generation returns the latest mirror generation in the log.
func (m *mirrorState) generation() uint32 {
	if m == nil {
		return 0
	}
	return max(m.Fenced, m.Copied, m.Sealed)
}

// copying reports whether the log has copied from a source and has not been promoted since.
func (m *mirrorState) copying() bool { return m != nil && m.Copied > m.Promoted }

// stop records that the log is no longer a copy of the source's.
func (m *mirrorState) stop(reason string) {
	if m.copying() {
		m.Stopped = cmp.Or(m.Stopped, reason)
	}
}

// follow applies a batch, and reports whether it is the source's.
func (m *mirrorState) follow(h *batch.Header) (mirrored bool) {
	if m == nil {
		return false
	}
	if int64(h.LeaderEpoch) < int64(m.Term) {
		m.Last = mirroredBatch{h.NextOffset(), h.LeaderEpoch, h.CRC}
		return true
	}
	m.Last = mirroredBatch{}
	if h.Control() && m.Sealed < m.Copied {
		m.stop(fmt.Sprintf("recovery from data loss wrote a transaction marker at offset %d", h.BaseOffset))
	}
	return false
}

// mirror returns the mirror state, which it creates if there is none.
func (s *state) mirror() *mirrorState {
	if s.Mirror == nil {
		s.Mirror = &mirrorState{}
	}
	return s.Mirror
}

func (s *state) applyMirror(c *mirrorChange) {
	m := s.mirror()
	m.Fenced = max(m.Fenced, c.Fence)
	m.Copied = max(m.Copied, c.Copy)
	m.Term = max(m.Term, c.Term)
	m.Synced, m.Stopped = cmp.Or(c.Synced, m.Synced), cmp.Or(m.Stopped, c.Stop)
	m.MissingBefore = max(m.MissingBefore, c.MissingBefore)
	m.KeysDoubted = cmp.Or(c.KeysDoubted, m.KeysDoubted)
	m.FirstCopy = cmp.Or(c.FirstCopy, m.FirstCopy)
	if c.Seal > m.Sealed {
		m.Sealed, m.PromotedAt = c.Seal, c.SealAt
		m.Aborted = s.inheritedTransactions()
	}
	if c.Promote > m.Promoted {
		m.Promoted = c.Promote
		m.Stopped = ""
		m.Synced = 0
		m.MissingBefore = 0
		m.Last = mirroredBatch{}
		m.KeysDoubted = 0
		m.FirstCopy = message.FirstCopy{}
	}
	if !c.Forced && c.ForgetBelow == 0 && c.ForgetBefore == 0 {
		return
	}
	for id, p := range s.Producers {
		switch {
		case p.Open:
		case id < c.ForgetBelow, c.ForgetBefore != 0 && p.LastTimestamp < c.ForgetBefore:
			delete(s.Producers, id)
		case c.Forced:
			inherited := *p
			inherited.MaySkip = true
			s.Producers[id] = &inherited
		}
	}
}

// inheritedTransactions returns the open transactions that no coordinator of this cluster will end.
func (s *state) inheritedTransactions() (open []message.AbortedByPromotion) {
	if !s.Mirror.copying() {
		return nil
	}
	for _, id := range s.Producers.ids() {
		if p := s.Producers[id]; p.Open {
			open = append(open, message.AbortedByPromotion{Producer: id, First: p.TxnFirst})
		}
	}
	return open
}

// ReadOnlyIn returns the mirror generation in which a stored replica is a mirror or fenced, or 0. checkpoint may be empty.
func ReadOnlyIn(checkpoint []byte, entries []wal.Entry) uint32 {
	var log mirrorState
	if c, err := decodeCheckpoint(checkpoint); err == nil {
		log = c.State.Mirror.value()
	}
	generation, promoted := log.generation(), log.Promoted
	for i := range entries {
		if e := &entries[i]; isCommand(e) && inJSON(e.Data, cmdMirror) {
			c := decodeCommand(e).Mirror
			generation, promoted = max(generation, c.Fence, c.Copy, c.Seal), max(promoted, c.Promote)
		}
	}
	if generation == promoted {
		return 0
	}
	return generation
}
