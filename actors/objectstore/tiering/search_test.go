package tiering

import (
	"testing"

	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

func putRecords(t *testing.T, s objectstore.Store, base, next int64, epoch kafka.LeaderEpoch) tier.Key {
	raw := batch.Build(batch.Params{}, make([]batch.Record, next-base))
	batch.Stamp(raw, kafka.Offset(base), epoch)
	u, err := remote.FromBatches(base, next, [][]byte{raw}, nil)
	if err != nil {
		t.Fatal(err)
	}
	k := tier.Key{Base: base, Next: next, Hash: u.Object.Hash}
	if err := s.Put(t.Context(), k.String(), u.Object.Size, u.Open()); err != nil {
		t.Fatal(err)
	}
	return k
}

func TestSearchKeepsRivalsInAnyOrder(t *testing.T) {
	for _, offsets := range [][2]int64{{0, 1}, {0, 2}, {0, 3}, {1, 3}} {
		store := &memstore.Memory{}
		winner, rival := putRecords(t, store, 0, 2, 5), putRecords(t, store, offsets[0], offsets[1], 4)
		found, err := search(t.Context(), store, nil, tier.Dir{},
			&message.TierSearch{EpochAt: func(int64) kafka.LeaderEpoch { return kafka.NoLeaderEpoch }})
		if s := (&tier.State{Unadopted: found.Unadopted}); err != nil || s.Keeps(winner) || !s.Keeps(rival) {
			t.Errorf("with a rival at %v: keeping %+v (%v)", offsets, found.Unadopted, err)
		}
	}
}

func TestManyUnadoptedObjectsShareASpan(t *testing.T) {
	var s tier.State
	key := func(i int64) tier.Key { return tier.Key{Base: i, Next: i + 1, Hash: "aa", Branch: uint64(i % 3)} }
	for i := range int64(100) {
		s.Unadopted = withSpan(s.Unadopted, key(i).Span())
	}
	for i := range int64(100) {
		if !s.Keeps(key(i)) || len(s.Unadopted) > maxExact+1 {
			t.Fatalf("object %d in %+v", i, s.Unadopted)
		}
	}
}
