package group

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// memoryPerReplayed is the node's memory for each idle group that a loading shard may leave unpacked. Groups that commit
// without members would otherwise be unpacked again for each batch.
const memoryPerReplayed = 16 << 20

// replayed is what has been read from the log so far.
type replayed struct {
	machines map[string]*machine
	records  int
	packAt   int // the number of machines at which the idle ones are packed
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
	s.idle.Clear()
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
		m := s.replaying(f.Group)
		if h.Transactional() {
			m.offsets.applyPending(h.ProducerID, f, r.Offset)
			s.note(h.ProducerID, f.Group)
		} else {
			m.applyRecord(record{r.Key, r.Value}, f, r.Offset, int64(r.Timestamp))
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
	if len(s.replayed.machines) >= s.replayed.packAt {
		s.packReplayed()
	}
	return nil
}

// replaying returns the machine to which the next record of a group applies.
func (s *shard) replaying(id string) *machine {
	if m := s.replayed.machines[id]; m != nil {
		return m
	}
	m := s.unpacked(id)
	if m == nil {
		m = s.newMachine(id)
		m.flight.since = s.now()
	}
	s.replayed.machines[id] = m
	return m
}

// packReplayed packs the groups that are idle so far, so that loading takes little more memory than its result.
func (s *shard) packReplayed() {
	for id, m := range s.replayed.machines {
		if m.storedIdle() {
			s.idle.Put(m.pack(s.origin))
			delete(s.replayed.machines, id)
		}
	}
	s.replayed.packAt = 2*len(s.replayed.machines) + int(s.node.Budget.Memory()/memoryPerReplayed)
}

// Loaded implements coordinator.Shard. It spawns an actor for every group that is not idle.
func (s *shard) Loaded(ctx actor.Context, took time.Duration) {
	s.phase = active
	s.packReplayed()
	s.cleanups = cleanups{running: map[string]bool{}, retention: s.node.Config().OffsetsRetention}
	s.planExpiry(ctx)
	for _, id := range s.idle.Select(func(coordinator.Idle) bool { return true }) {
		x, _ := s.idle.Get(id)
		s.reportIdle(ctx, x)
	}
	machines := s.replayed.machines
	now := s.now()
	for _, id := range slices.Sorted(maps.Keys(machines)) {
		m := machines[id]
		m.restore(now)
		var ended map[string]kafka.TopicID // while this partition had no leader
		if m.share.Group != nil {
			ended = catalog{s.node.View.Image()}.ended(m.share.State)
		}
		e := s.spawn(ctx, m, fromLog)
		if len(ended) > 0 {
			e.send(ctx, &message.TopicsDeleted{IDs: ended})
		}
	}
	n := len(machines) + s.idle.Len()
	s.log.Loaded(n, "groups loaded", "groups", n,
		"records", s.replayed.records, "duration", took)
	s.replayed = replayed{}
	ended := s.ended
	s.ended = nil
	for _, e := range ended {
		m := &message.TransactionEnded{Partition: s.log.Partition, Producer: e.producer, Commit: e.commit, Offset: e.at}
		s.transactionEnded(m, func(id string) {
			if x := s.groups[id]; x != nil {
				x.send(ctx, m)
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
