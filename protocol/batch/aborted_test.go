package batch

import (
	"math/rand/v2"
	"testing"

	"chronik/protocol/kafka"
)

// TestAbortFilter reads random logs of interleaved transactions from every offset.
func TestAbortFilter(t *testing.T) {
	type transaction struct {
		producer   kafka.ProducerID
		first, end int
		aborted    bool
	}
	rng := rand.New(rand.NewPCG(1, 9))
	for round := range 50 {
		var log [][]byte
		var all []*transaction
		open, owner := map[kafka.ProducerID]*transaction{}, map[int]*transaction{}
		for offset := range 60 {
			p := Producer{ID: kafka.ProducerID(rng.IntN(4))}
			transactional := rng.IntN(5) > 0
			b := NewBuilder(Params{Producer: &p, Transactional: transactional})
			b.Add(1, nil, nil)
			raw := b.Build()
			switch txn := open[p.ID]; {
			case !transactional:
			case txn == nil:
				txn = &transaction{producer: p.ID, first: offset}
				open[p.ID], owner[offset] = txn, txn
				all = append(all, txn)
			case rng.IntN(2) == 0:
				owner[offset] = txn
			default:
				txn.end, txn.aborted = offset, rng.IntN(2) == 0
				raw = BuildMarker(p, Marker{Commit: !txn.aborted}, 1)
				delete(open, p.ID)
			}
			Stamp(raw, kafka.Offset(offset), 0)
			log = append(log, raw)
		}
		for from := range log {
			var f AbortFilter
			for _, i := range rng.Perm(len(all)) {
				if txn := all[i]; txn.aborted && txn.end >= from {
					f.Add(txn.producer, kafka.Offset(txn.first))
				}
			}
			for offset := from; offset < len(log); offset++ {
				h, _ := ParseHeader(log[offset])
				want := owner[offset] != nil && owner[offset].aborted
				if got, again := f.Aborted(&h, log[offset]), f.Aborted(&h, log[offset]); got != want || again != want {
					t.Fatalf("round %d, from %d: offset %d is aborted: %v, then %v; want %v", round, from, offset, got, again, want)
				}
			}
		}
	}
}
