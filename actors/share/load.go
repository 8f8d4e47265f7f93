package share

import (
	"iter"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/batch"
)

// Reset implements coordinator.Shard.
func (s *shard) Reset() { s.states = map[message.ShareKey]*facts{} }

// Replay implements coordinator.Shard.
func (s *shard) Replay(h *batch.Header, _ []byte, records iter.Seq2[batch.Record, error]) error {
	if h.Control() { // markers, which an administrator may write (KIP-664), have no effect here
		return nil
	}
	for r, err := range records {
		if err != nil {
			return err
		}
		k, f, err := decode(r.Key, r.Value, func(k message.ShareKey) *facts { return s.states[k] })
		if err != nil {
			return err
		}
		if s.states[k] = f; f == nil {
			delete(s.states, k)
		}
	}
	return nil
}

// Loaded implements coordinator.Shard.
func (s *shard) Loaded(ctx actor.Context, took time.Duration) {
	s.log.Loaded(len(s.states), "share group state loaded", "partitions", len(s.states), "duration", took)
	s.decide(ctx)
	s.resumeAll()
}
