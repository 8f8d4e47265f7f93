package group

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// replayed is what has been read from the log so far.
type replayed struct {
	machines map[string]*machine
	records  int
}

// load starts to read the log from its beginning.
func (s *shard) load() {
	s.phase = loading
	s.loader.Load()
}

// Reset implements coordinator.Shard.
func (s *shard) Reset() {
	s.txns = map[kafka.ProducerID]*mentioned{}
	s.replayed = replayed{machines: map[string]*machine{}}
}

// Replay implements coordinator.Shard.
func (s *shard) Replay(h *batch.Header, raw []byte, records iter.Seq2[batch.Record, error]) error {
	if h.Control() {
		if marker, ok := batch.ParseMarker(raw); ok {
			if known := s.txns[h.ProducerID]; known != nil {
				for id := range known.groups {
					if m := s.replayed.machines[id]; m != nil {
						m.offsets.applyEnd(endedTxn{h.ProducerID, marker.Commit, h.BaseOffset})
						if m.bare() { // its only offsets were aborted
							delete(s.replayed.machines, id)
						}
					}
				}
			}
			delete(s.txns, h.ProducerID)
		}
		return nil
	}
	for r, err := range records {
		if err != nil {
			return err
		}
		f, err := decode(r.Key, r.Value)
		if err != nil {
			return err
		}
		s.replayed.records++
		if f.Other {
			continue
		}
		m := s.replayed.machines[f.Group]
		if m == nil {
			m = s.newMachine(f.Group)
			s.replayed.machines[f.Group] = m
		}
		if h.Transactional() {
			m.offsets.applyPending(h.ProducerID, f, r.Offset)
			s.note(h.ProducerID, f.Group)
		} else {
			m.apply(f, r.Offset)
			m.footprint.stored(&f, r.Key, r.Value)
		}
		for i := range r.Headers {
			if r.Headers[i].Key == noteHeader {
				m.flight.recall(r.Headers[i].Value)
			}
		}
		if m.bare() {
			delete(s.replayed.machines, f.Group)
		}
	}
	return nil
}

// Loaded implements coordinator.Shard. It spawns an actor for every group that was found.
func (s *shard) Loaded(ctx actor.Context, took time.Duration) {
	s.phase = active
	machines := s.replayed.machines
	now := s.now()
	for _, id := range slices.Sorted(maps.Keys(machines)) {
		m := machines[id]
		m.restore(now)
		var ended map[string]kafka.TopicID // while this partition had no leader
		if m.share.Group != nil {
			ended = catalog{s.node.View.Image()}.ended(m.share.State)
		}
		e := s.spawn(ctx, m, true)
		if len(ended) > 0 {
			ctx.Send(e.pid, &message.TopicsDeleted{IDs: ended})
		}
	}
	s.log.Loaded(len(machines), "groups loaded", "groups", len(machines),
		"records", s.replayed.records, "duration", took)
	s.replayed = replayed{}
	ended := s.ended
	s.ended = nil
	for _, e := range ended {
		m := &message.TransactionEnded{Partition: s.log.Partition, Producer: e.producer, Commit: e.commit, Offset: e.at}
		s.transactionEnded(m, func(id string) {
			if x := s.groups[id]; x != nil {
				ctx.Send(x.pid, m)
			}
		})
	}
	forgotten := s.forgotten
	s.forgotten = nil
	for _, t := range forgotten {
		s.topicsDeleted(ctx, t)
	}
	s.log.Scope.Every(housekeepEvery, s.housekeep)
}
