package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/kerror"
)

func recordSizes(resp *kmsg.FetchResponse) (sizes []int) {
	for _, p := range resp.Topics[0].Partitions {
		sizes = append(sizes, len(p.RecordBatches))
	}
	return sizes
}

// TestOnlyFirstBatchExceedsLimits: a batch above the limit of its partition, or of the response, is sent only if
// it is the first of the response (KIP-74), from memory or from segments.
func TestOnlyFirstBatchExceedsLimits(t *testing.T) {
	for _, c := range []struct {
		name        string
		cold        [2]bool
		stored      [2]int
		total       int32
		first, next int
	}{
		{"both too large", [2]bool{}, [2]int{5000, 5000}, 1 << 20, 5000, 0},
		{"second too large", [2]bool{}, [2]int{500, 5000}, 1 << 20, 500, 0},
		{"first empty", [2]bool{}, [2]int{0, 5000}, 1 << 20, 0, 5000},
		{"second fits", [2]bool{}, [2]int{5000, 500}, 1 << 20, 5000, 500},
		{"second too large, behind a segment", [2]bool{true}, [2]int{500, 5000}, 1 << 20, 500, 0},
		{"behind a hole", [2]bool{true}, [2]int{0, 5000}, 1 << 20, 0, 5000},
		{"a segment fills the response", [2]bool{true, true}, [2]int{5000, 500}, 3000, 5000, 0},
	} {
		d := newDesk(t)
		req := fetchOfBoth()
		req.MaxBytes = c.total
		req.Topics[0].Partitions[0].PartitionMaxBytes, req.Topics[0].Partitions[1].PartitionMaxBytes = 1000, 1000
		d.request(11, req)
		batches := func(i int) [][]byte {
			if c.stored[i] == 0 {
				return nil
			}
			return [][]byte{stored(0, c.stored[i])}
		}
		for i, cold := range c.cold {
			answer(d, func(m *message.Fetch, to message.Answered) any {
				if cold {
					return inSegment(m, to)
				}
				return fetched(to, 1, batches(i)...)
			})
		}
		for i, cold := range c.cold {
			if cold {
				answer(d, func(_ *message.ReadCold, to message.Answered) any {
					return &message.ColdRead{Answered: to, Batches: batches(i)}
				})
			}
		}
		if got := recordSizes(answeredFetch(t, d, 11)); !slices.Equal(got, []int{c.first, c.next}) {
			t.Errorf("%s: got %v bytes, want %d and %d", c.name, got, c.first, c.next)
		}
		if n := d.client.Shared.coldBytes.Load(); n != 0 {
			t.Errorf("%s: %d bytes stay charged", c.name, n)
		}
	}
}

func TestFetchWaitsForResponseMemory(t *testing.T) {
	for _, freed := range []bool{false, true} {
		d := newDesk(t)
		shared := d.client.Shared
		release := shared.HoldResponse("", shared.Budget.Responses())
		d.request(11, fetchOf(1, 1000))
		answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 1, stored(0, 900)) })
		if len(d.answers) > 0 || !shared.ResponseMustWait("", int16(kmsg.Metadata)) ||
			shared.ResponseMustWait("", int16(kmsg.Heartbeat)) {
			t.Fatal("without memory, exactly the large responses must wait")
		}
		want := 0
		if freed {
			release()
			want = 900
		}
		for range memoryTimeout / memoryBackoff {
			d.pass(memoryBackoff)
		}
		if got := recordSizes(answeredFetch(t, d, 11))[0]; got != want {
			t.Errorf("memory was freed: %v; got %d bytes of records, want %d", freed, got, want)
		}
	}
}

// unknownPartitions returns a fetch of a session for n partitions of a topic that does not exist.
func unknownPartitions(id, epoch, from, n int32) *kmsg.FetchRequest {
	req := &kmsg.FetchRequest{SessionID: id, SessionEpoch: epoch, Topics: []kmsg.FetchRequestTopic{{Topic: "none"}}}
	for i := range n {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: from + i})
	}
	return req
}

func TestSessionsShareMemory(t *testing.T) {
	d := newDesk(t)
	shared := d.client.Shared
	shared.Budget = budget.Budget{Bytes: 32 << 20} // about 1,000 partitions
	fetch := func(req *kmsg.FetchRequest) *kmsg.FetchResponse {
		d.request(11, req)
		return answeredFetch(t, d, 11)
	}
	id := fetch(unknownPartitions(0, 0, 0, 600)).SessionID
	if second := fetch(unknownPartitions(0, 0, 0, 600)); id == 0 || second.SessionID != 0 || second.ErrorCode != 0 {
		t.Fatalf("got the sessions %d and %d, want only the first", id, second.SessionID)
	}
	share := &kmsg.ShareFetchRequest{GroupID: new("g"), MemberID: new("m"), Topics: []kmsg.ShareFetchRequestTopic{{}}}
	for i := range int32(3000) {
		share.Topics[0].Partitions = append(share.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: i})
	}
	call := &Call{Client: d.client, host: d}
	openShare := func() kerror.Code {
		s, _ := call.openShare(shareKey{"g", "m"})
		return call.updateShare(s, share)
	}
	if code := openShare(); code != kerror.ShareSessionLimitReached {
		t.Errorf("a share session beyond the limit: %v", code)
	}
	if code := kerror.Code(fetch(unknownPartitions(id, 1, 600, 600)).ErrorCode); code != kerror.FetchSessionIDNotFound {
		t.Errorf("a session that grows beyond the limit: %v", code)
	}
	if code := openShare(); code != kerror.None {
		t.Errorf("a share session after the eviction: %v", code)
	}
	d.client.Close(d.Send)
	if shared.sessionBytes.Load() != 0 || shared.sessionCount.Load() != 0 {
		t.Errorf("%d bytes and %d sessions stay counted", shared.sessionBytes.Load(), shared.sessionCount.Load())
	}
}

func TestLargeFetchDoesNotWaitForever(t *testing.T) {
	d := newDesk(t)
	req := unknownPartitions(0, -1, 0, manyPartitions)
	req.Topics = append(req.Topics, fetchOf(1, 1000).Topics...)
	req.MinBytes = 1
	req.MaxBytes = 1000
	req.MaxWaitMillis = 1 << 30
	d.request(11, req)
	answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 0) })
	early := len(d.answers)
	d.pass(Patience)
	if early != 0 || len(d.answers) != 1 {
		t.Errorf("%d responses at once, %d after %v", early, len(d.answers), Patience)
	}
}
