package share

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/records"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol"
	"chronik/protocol/kerror"
)

// with returns the state after a write. Batches below the start are dropped. Where batches overlap, the one
// that was delivered more often counts, then the one that is completed, so that a state never goes back.
func (f *facts) with(leaderEpoch int32, start int64, complete int32, batches []window.Batch, now int64) *facts {
	n := &facts{snapshot: f.snapshot + 1, stateEpoch: f.stateEpoch, leaderEpoch: f.leaderEpoch, start: f.start, complete: complete, created: f.created, written: now}
	n.storageID = f.storageID
	if leaderEpoch > n.leaderEpoch {
		n.leaderEpoch = leaderEpoch
	}
	if start > n.start {
		n.start = start
	}
	n.batches = combine(f.batches, batches, n.start)
	return n
}

// combine merges batches by the rules of with, and joins neighbours in the same state.
func combine(old, newer []window.Batch, start int64) []window.Batch {
	all := slices.Concat(old, newer)
	var cuts []int64
	for _, b := range all {
		cuts = append(cuts, b.First, b.Last+1)
	}
	slices.Sort(cuts)
	cuts = slices.Compact(cuts)
	slices.SortFunc(all, func(a, b window.Batch) int { return cmp.Compare(a.First, b.First) })
	var out []window.Batch
	var open begun
	for i := 0; i+1 < len(cuts); i++ {
		first, last := cuts[i], cuts[i+1]-1
		for ; len(all) > 0 && all[0].First <= first; all = all[1:] {
			heap.Push(&open, all[0])
		}
		for len(open) > 0 && open[0].Last < last {
			heap.Pop(&open)
		}
		if last < start || len(open) == 0 {
			continue
		}
		b := window.Batch{First: max(first, start), Last: last, State: open[0].State, Deliveries: open[0].Deliveries}
		if n := len(out); n > 0 && out[n-1].Last+1 == b.First && out[n-1].State == b.State && out[n-1].Deliveries == b.Deliveries {
			out[n-1].Last = b.Last
			continue
		}
		out = append(out, b)
	}
	return out
}

// begun is a heap of batches that have begun. The first is the one that counts, unless it has ended.
type begun []window.Batch

func (h begun) Len() int { return len(h) }
func (h begun) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].Deliveries, h[j].Deliveries), cmp.Compare(h[i].State, h[j].State)) > 0
}
func (h begun) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *begun) Push(x any)   { *h = append(*h, x.(window.Batch)) }
func (h *begun) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// refusal is why a request is refused. The texts are Kafka's.
type refusal struct {
	code kerror.Code
	text string
}

func refused(code kerror.Code) *refusal { return &refusal{code, code.Text()} }

// decide decides a request that may change a state. It returns the next state, nil if none is left, and
// whether it must be written.
func decide(cur *facts, req kmsg.Request, now int64, exists bool) (next *facts, write bool, no *refusal) {
	switch r := req.(type) {
	case *kmsg.InitializeShareGroupStateRequest:
		p := &r.Topics[0].Partitions[0]
		if cur != nil && cur.stateEpoch > p.StateEpoch {
			return cur, false, refused(kerror.FencedStateEpoch)
		}
		if !exists {
			return cur, false, refused(kerror.UnknownTopicOrPartition)
		}
		_, keep := protocol.Tag(&r.UnknownTags, records.KeepTag)
		if cur != nil && cur.stateEpoch == p.StateEpoch && (keep || p.StartOffset == uninitialized) {
			return cur, false, nil // a repeated request: the group may have moved on since the first
		}
		n := &facts{stateEpoch: p.StateEpoch, start: p.StartOffset, complete: unknownCount, created: now, written: now}
		if n.start != uninitialized {
			n.complete = 0
		}
		if cur != nil {
			n.snapshot = cur.snapshot + 1
		}
		return n, true, nil
	case *kmsg.WriteShareGroupStateRequest:
		p := &r.Topics[0].Partitions[0]
		switch {
		case cur == nil:
			return nil, false, &refusal{kerror.InvalidRequest, "Write operation on uninitialized share partition not allowed."}
		case p.LeaderEpoch != -1 && cur.leaderEpoch > p.LeaderEpoch:
			return cur, false, refused(kerror.FencedLeaderEpoch)
		case p.StateEpoch != -1 && cur.stateEpoch > p.StateEpoch:
			return cur, false, refused(kerror.FencedStateEpoch)
		case !exists:
			return cur, false, refused(kerror.UnknownTopicOrPartition)
		}
		var batches []window.Batch
		for _, b := range p.StateBatches {
			if b.LastOffset < b.FirstOffset {
				return cur, false, refused(kerror.InvalidRequest)
			}
			batches = append(batches, window.Batch{First: b.FirstOffset, Last: b.LastOffset, State: window.State(b.DeliveryState), Deliveries: b.DeliveryCount})
		}
		complete := int32(unknownCount)
		if r.Version >= 1 {
			complete = p.DeliveryCompleteCount
		}
		return cur.with(p.LeaderEpoch, p.StartOffset, complete, batches, now), true, nil
	case *kmsg.ReadShareGroupStateRequest:
		p := &r.Topics[0].Partitions[0]
		switch {
		case cur == nil:
			return nil, false, &refusal{kerror.InvalidRequest, "Read operation on uninitialized share partition not allowed."}
		case p.LeaderEpoch != -1 && cur.leaderEpoch > p.LeaderEpoch:
			return cur, false, refused(kerror.FencedLeaderEpoch)
		case !exists:
			return cur, false, refused(kerror.UnknownTopicOrPartition)
		case p.LeaderEpoch == -1 || cur.leaderEpoch == p.LeaderEpoch:
			return cur, false, nil
		}
		n := *cur
		n.leaderEpoch, n.snapshot, n.written = p.LeaderEpoch, cur.snapshot+1, now
		return &n, true, nil
	case *kmsg.DeleteShareGroupStateRequest:
		if !exists {
			return cur, false, refused(kerror.UnknownTopicOrPartition)
		}
		return nil, cur != nil, nil
	}
	panic("BUG: not a request that changes the state of a share group")
}

// changes reports whether a request may write. All others are answered after a read barrier.
func changes(req kmsg.Request) bool {
	_, reads := req.(*kmsg.ReadShareGroupStateSummaryRequest)
	return !reads
}

// Refuse returns a response with an error code to a request about one share-partition.
func Refuse(req kmsg.Request, k message.ShareKey, code kerror.Code) kmsg.Response {
	return answer(req, k, nil, refused(code))
}

// RefuseText is Refuse with a text of its own.
func RefuseText(req kmsg.Request, k message.ShareKey, code kerror.Code, text string) kmsg.Response {
	return answer(req, k, nil, &refusal{code, text})
}
