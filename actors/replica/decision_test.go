package replica

import (
	"testing"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestWhichTransactionARepeatedDecisionEnds(t *testing.T) {
	decision, who := &message.DecisionID{Epoch: 5, Time: 1000}, batch.Producer{ID: 7}
	expire := func(s *state) {
		s.applyCommand(command{Kind: cmdExpireProducers, Now: 1})
		s.applyCommand(command{Kind: cmdExpireProducers, Now: 3, Before: 2})
	}
	for name, c := range map[string]struct {
		coordinator int32 // of the last marker
		time        kafka.Timestamp
		then        func(*state)
		later       bool
	}{
		"first transaction":               {},
		"previous decision":               {coordinator: 5, time: 999},
		"this decision":                   {coordinator: 5, time: 1000, later: true},
		"earlier coordinator, fast clock": {coordinator: 4, time: 2000},
		"later coordinator, slow clock":   {coordinator: 6, time: 1, later: true},
		"marker of a repair":              {time: 1, later: true},
		"previous decision, expired":      {coordinator: 5, time: 999, then: expire},
		"this decision, expired":          {coordinator: 5, time: 1000, then: expire, later: true},
		"stored by an earlier release": {coordinator: 5, time: 1000, later: true,
			then: func(s *state) { s.Producers[who.ID].Ended = 0 }},
	} {
		s := newState()
		add := func(raw []byte) {
			batch.StampAppendTime(raw, 500)
			batch.Stamp(raw, s.NextOffset, 1)
			h, _ := batch.ParseHeader(raw)
			s.applyBatch(&h, raw)
		}
		if c.time != 0 {
			add(batch.BuildMarker(who, batch.Marker{CoordinatorEpoch: c.coordinator}, c.time))
		}
		if c.then != nil {
			c.then(s)
		}
		stored, err := decodeCheckpoint(newCheckpoint(s, wal.Position{}, nil).encode())
		if err != nil {
			t.Fatal(err)
		}
		s = stored.State
		add(batch.Build(batch.Params{Producer: &who, Transactional: true}, []batch.Record{{}}))
		if got := s.Producers[who.ID].supersedes(decision, who.Epoch); got != c.later {
			t.Errorf("%s: the open transaction counts as a later one: %v", name, got)
		}
	}
}
