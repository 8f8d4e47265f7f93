package repair

import (
	"slices"

	"chronik/actors/transaction"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/segment"
)

// outcome is how the transaction of a run ended.
type outcome int

const (
	unknown   outcome = iota
	continued         // no marker is lost: the transaction continues after the gap
	committed
	aborted
)

// abortList holds the aborted transactions in a partition's .txn files. It is complete for all offsets in segments that are
// at least from.
type abortList struct {
	rows []segment.AbortedTxn
	from int64
}

func (x *Partition) readAborts(reader *segment.SegmentReader) abortList {
	r := x.found
	l := abortList{from: r.Segments.IndexedFrom}
	for _, seg := range r.Segments.Segments[r.Intact:] {
		if seg.Aborted > 0 && reader.CheckTxns(r.Group, &seg, func(a *segment.AbortedTxn) { l.rows = append(l.rows, *a) }) != nil {
			l.from = max(l.from, seg.NextOffset) // the plan has reported the file
		}
	}
	return l
}

func (l abortList) cover(r *run) bool {
	return slices.ContainsFunc(l.rows, func(a segment.AbortedTxn) bool {
		return a.Producer == int64(r.producer.ID) && a.First < r.To && r.To <= a.Last
	})
}

// history holds the commit and abort decisions for a producer since the last offset that is missing from its coordinator's
// log.
type history struct {
	decisions []transaction.Decision
	whole     bool // none is missing
}

// readHistories reads the coordinators' logs that this directory has.
func (p *Plan) readHistories(producers map[kafka.ProducerID]bool) (map[kafka.ProducerID]history, error) {
	all := map[kafka.ProducerID]history{}
	for _, x := range p.Partitions {
		if x.topic != transaction.TopicName || len(producers) == 0 {
			continue
		}
		if !x.Corrupt { // otherwise assess has done it
			if err := x.found.Collect(); err != nil {
				return nil, err
			}
		}
		var decisions []transaction.Decision
		next, whole := kafka.Offset(0), true
		err := x.found.Each(func(_ *batch.Header, data []byte, replicated bool) error {
			for record, err := range batch.Records(data) {
				d, ok, invalid := transaction.ParseDecision(record.Key, record.Value)
				if err != nil || invalid != nil || record.Offset != next {
					decisions, whole = nil, false
				}
				next = record.Offset + 1
				if ok && producers[d.Producer] && (replicated || x.Replicas == 1) {
					decisions = append(decisions, d)
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		for _, d := range decisions {
			all[d.Producer] = history{append(all[d.Producer].decisions, d), whole}
		}
	}
	return all, nil
}

// of returns the decisions whose transactions include a partition.
func (h history) of(topic string, index int32) history {
	h.decisions = slices.DeleteFunc(slices.Clone(h.decisions), func(d transaction.Decision) bool { return !d.Includes(topic, index) })
	return h
}

// find returns the index of the decision that a marker follows from, or -1. Decisions name no offsets, and transactions may
// share an epoch, so it matches by timestamp and rejects ambiguous matches.
func (h history) find(m *marker) int {
	found := -1
	for i, d := range h.decisions {
		if i > 0 && d.Decided < h.decisions[i-1].Decided {
			return -1
		}
		if d.Epoch == m.producer.Epoch && d.Decided <= m.time {
			found = i
		}
	}
	if found < 0 || h.decisions[found].Commit != m.commit || h.decisions[found].Started >= m.time {
		return -1
	}
	return found
}

// outcome infers a run's outcome from the decisions between the intact markers around it. room is the most markers that can
// be lost after the run.
func (h history) outcome(r *run, room int64) outcome {
	from, to := 0, len(h.decisions) // the range of decisions that have no intact marker
	if r.prev != nil {
		from = h.find(r.prev) + 1
	}
	if r.next != nil {
		to = h.find(r.next)
	}
	switch {
	case from == 0 && (r.prev != nil || !h.whole), to < from, to == from && r.fenced:
		return unknown
	case to == from && r.next == nil: // undecided, or the decision is lost too
		return unknown
	case to == from:
		return continued
	case !r.first, int64(to-from) > room, h.decisions[from].Epoch < r.producer.Epoch:
		return unknown
	case h.decisions[from].Commit:
		return committed
	}
	return aborted
}
