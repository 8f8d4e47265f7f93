package replica

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestCheckpointEncoderMatchesEncodingJSON(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	s, e := newState(), &checkpointEncoder{}
	var last, lastCopy []byte
	for round := range kafka.Timestamp(150) {
		s = s.clone()
		for range r.IntN(30) {
			h := batch.Header{ProducerID: kafka.ProducerID(r.Int64N(1<<r.IntN(14)) - 20), MaxTimestamp: round}
			s.Producers.apply(&h, nil)
		}
		switch r.IntN(8) {
		case 0:
			s.Producers.expire(round+1, round-5)
		case 1:
			for _, id := range s.Producers.ids()[:min(1, len(s.Producers))] {
				s.Producers[id] = &producer{Open: round%2 == 0, Coordinator: 2}
			}
		case 2:
			if round%5 == 0 {
				s.Producers = nil
			}
		}
		c := newCheckpoint(s, wal.Position{Index: wal.Index(round)}, confOf([]wal.ReplicaID{1}))
		got := e.encode(c)
		if want := c.encode(); !bytes.Equal(got, want) {
			t.Fatalf("round %d:\n got %s\nwant %s", round, got, want)
		}
		if !bytes.Equal(last, lastCopy) {
			t.Fatalf("round %d changed the checkpoint before", round)
		}
		last, lastCopy = got, bytes.Clone(got)
	}
}

func TestCheckpointEncoderSkipsUnchangedProducers(t *testing.T) {
	s, e := newState(), &checkpointEncoder{}
	for id := range kafka.ProducerID(5000) {
		s.Producers.apply(&batch.Header{ProducerID: id}, nil)
	}
	allocations := testing.AllocsPerRun(3, func() {
		s = s.clone()
		s.Producers.apply(&batch.Header{ProducerID: 7}, nil)
		e.encode(newCheckpoint(s, wal.Position{}, nil))
	})
	if allocations > 200 {
		t.Errorf("%v allocations for one changed producer", allocations)
	}
}

func TestOnlyEqualProducersAreShared(t *testing.T) {
	for field := range reflect.TypeFor[producer]().Fields() {
		if field.Name == "private" { // ownership, not state
			continue
		}
		changed, same := &producer{}, &producer{}
		switch v := reflect.ValueOf(changed).Elem().FieldByIndex(field.Index); v.Kind() {
		case reflect.Bool:
			v.SetBool(true)
		case reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		default:
			v.SetInt(1)
		}
		ps := producers{1: {}, 2: {}}
		ps.shareWith(producers{1: changed, 2: same})
		if ps[1] == changed || ps[2] != same {
			t.Errorf("%s: shared the changed one %v, the equal one %v", field.Name, ps[1] == changed, ps[2] == same)
		}
	}
}
