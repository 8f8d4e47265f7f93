package share

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/pace"
	"chronik/actors/group/records"
	"chronik/actors/share/window"
	"chronik/protocol/kerror"
)

// TestCombineAgainstModel: merging batches gives the same result as merging records one by one.
func TestCombineAgainstModel(t *testing.T) {
	for seed := range uint64(2000) {
		rnd := rand.New(rand.NewPCG(seed, 4))
		model := map[int64]window.Batch{}
		var have []window.Batch
		start := int64(0)
		for range 12 {
			var add []window.Batch
			for range rnd.IntN(3) {
				first := start + int64(rnd.IntN(12))
				b := window.Batch{First: first, Last: first + int64(rnd.IntN(5)), State: []window.State{window.Available, window.Acknowledged, window.Archived}[rnd.IntN(3)], Deliveries: int16(rnd.IntN(3))}
				add = append(add, b)
				for o := b.First; o <= b.Last; o++ {
					old, ok := model[o]
					if !ok || b.Deliveries > old.Deliveries || b.Deliveries == old.Deliveries && b.State >= old.State {
						model[o] = b
					}
				}
			}
			if rnd.IntN(3) == 0 {
				start += int64(rnd.IntN(3))
			}
			have = combine(have, add, start)
			last := start - 1
			got := map[int64]window.Batch{}
			for i, b := range have {
				if b.First <= last || b.Last < b.First || i > 0 && have[i-1].Last+1 == b.First && have[i-1].State == b.State && have[i-1].Deliveries == b.Deliveries {
					t.Fatalf("seed %d: %+v", seed, have)
				}
				last = b.Last
				for o := b.First; o <= b.Last; o++ {
					got[o] = b
				}
			}
			for o, m := range model {
				if o < start {
					delete(model, o)
				} else if g := got[o]; g.State != m.State || g.Deliveries != m.Deliveries {
					t.Fatalf("seed %d: record %d is %+v, the model has %+v", seed, o, g, m)
				}
			}
			if len(got) != len(model) {
				t.Fatalf("seed %d: %d records, the model has %d", seed, len(got), len(model))
			}
		}
	}
}

func writeOf(stateEpoch, leaderEpoch int32, start int64, batches ...kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch) kmsg.Request {
	req := kmsg.NewPtrWriteShareGroupStateRequest()
	t, p := kmsg.NewWriteShareGroupStateRequestTopic(), kmsg.NewWriteShareGroupStateRequestTopicPartition()
	p.StateEpoch, p.LeaderEpoch, p.StartOffset, p.StateBatches = stateEpoch, leaderEpoch, start, batches
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return req
}

// TestFencing: requests with an old leader epoch or state epoch are refused and change nothing.
func TestFencing(t *testing.T) {
	cur := &facts{stateEpoch: 5, leaderEpoch: 7, start: 10, complete: unknownCount}
	before := *cur
	read := kmsg.NewPtrReadShareGroupStateRequest()
	rt, rp := kmsg.NewReadShareGroupStateRequestTopic(), kmsg.NewReadShareGroupStateRequestTopicPartition()
	rp.LeaderEpoch = 6
	rt.Partitions = append(rt.Partitions, rp)
	read.Topics = append(read.Topics, rt)
	bad := kmsg.NewWriteShareGroupStateRequestTopicPartitionStateBatch()
	bad.FirstOffset, bad.LastOffset = 12, 11
	for _, c := range []struct {
		what string
		cur  *facts
		req  kmsg.Request
		code kerror.Code
	}{
		{"a write of an older leader", cur, writeOf(5, 6, 11), kerror.FencedLeaderEpoch},
		{"a write to an older state", cur, writeOf(4, 7, 11), kerror.FencedStateEpoch},
		{"a write to nothing", nil, writeOf(5, 7, 11), kerror.InvalidRequest},
		{"a batch that ends before it begins", cur, writeOf(5, 7, 11, bad), kerror.InvalidRequest},
		{"a read of an older leader", cur, read, kerror.FencedLeaderEpoch},
		{"a read of nothing", nil, read, kerror.InvalidRequest},
	} {
		next, write, no := decide(c.cur, c.req, 1, true)
		if no == nil || no.code != c.code || write || next != c.cur {
			t.Errorf("%s: %+v %v %+v", c.what, next, write, no)
		}
	}
	if !reflect.DeepEqual(*cur, before) {
		t.Fatalf("what was refused has changed the state: %+v", *cur)
	}
	rp.LeaderEpoch = 8
	rt.Partitions[0] = rp
	next, write, no := decide(cur, read, 1, true)
	if no != nil || !write || next.leaderEpoch != 8 {
		t.Fatalf("a new leader: %+v %v %+v", next, write, no)
	}
	if _, _, no := decide(next, writeOf(5, 7, 11), 1, true); no == nil || no.code != kerror.FencedLeaderEpoch {
		t.Fatalf("the older leader writes after the new one has read: %+v", no)
	}
	if after, _, _ := decide(next, writeOf(5, 8, 3), 1, true); after.start != 10 {
		t.Fatalf("the start went back to %d", after.start)
	}
}

// TestManyBatches: a write of one record does not compare every stored batch with every other.
func TestManyBatches(t *testing.T) {
	const n = 100_000
	var stored []window.Batch
	for i := range int64(n) {
		stored = append(stored, window.Batch{First: i, Last: i, State: []window.State{window.Available, window.Acknowledged}[i%2], Deliveries: 1})
	}
	pace.Check(t, "combining 100,000 batches", 20_000_000, func() {
		if got := combine(stored, []window.Batch{{State: window.Acknowledged, Deliveries: 1}}, 0); len(got) != n-1 {
			t.Errorf("%d batches", len(got))
		}
	})
}

// TestNestedBatches: a client may write batches that each lie within the previous one. This does not keep
// the coordinator busy.
func TestNestedBatches(t *testing.T) {
	const n = 50_000
	var nested []window.Batch
	for i := range int64(n) {
		nested = append(nested, window.Batch{First: i, Last: 2*n - i, State: window.Acknowledged, Deliveries: int16(i % 2)})
	}
	pace.Check(t, "combining 50,000 nested batches", 15_000_000, func() {
		if got := combine(nil, nested, 0); len(got) != 3 {
			t.Errorf("%d batches", len(got))
		}
	})
}

// TestMadeAgain: a group coordinator that was delayed requests a state that another one has had created
// meanwhile. The group's progress is kept. But if the request sets a start offset, as for an administrator,
// it takes effect.
func TestMadeAgain(t *testing.T) {
	req := kmsg.NewPtrInitializeShareGroupStateRequest()
	for start, want := range map[int64]int64{uninitialized: 10, 3: 3} {
		x, p := kmsg.NewInitializeShareGroupStateRequestTopic(), kmsg.NewInitializeShareGroupStateRequestTopicPartition()
		p.StateEpoch, p.StartOffset = 5, start
		x.Partitions = append(x.Partitions, p)
		req.Topics = []kmsg.InitializeShareGroupStateRequestTopic{x}
		if next, _, no := decide(&facts{stateEpoch: 5, leaderEpoch: 7, start: 10}, req, 1, true); no != nil || next.start != want {
			t.Errorf("made again to begin at %d: %+v, %v", start, next, no)
		}
	}
	req.Topics[0].Partitions[0].StartOffset = 0
	req.UnknownTags.Set(records.KeepTag, nil)
	if next, write, _ := decide(&facts{stateEpoch: 5, start: 10}, req, 1, true); write || next.start != 10 {
		t.Errorf("a repeated request for an added partition rewound it to %d", next.start)
	}
}
