package api

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal/segment"
)

func fetchOf(minBytes, partitionBytes int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = 500, minBytes, 50<<20, -1
	t := kmsg.NewFetchRequestTopic()
	t.Topic = "t"
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = partitionBytes
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return req
}

// fetchOfBoth asks for a MiB of both partitions.
func fetchOfBoth() *kmsg.FetchRequest {
	req := fetchOf(1, 1<<20)
	second := req.Topics[0].Partitions[0]
	second.Partition = 1
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, second)
	return req
}

// stored is a batch of one record as it lies in a log, padded to a size.
func stored(at kafka.Offset, size int) []byte {
	b := make([]byte, size)
	batch.Stamp(b, at, 1)
	b[60] = 1 // record
	return b
}

func fetched(to message.Answered, high kafka.Offset, batches ...[]byte) *message.FetchReply {
	return &message.FetchReply{Answered: to, HighWatermark: high, LastStable: high, Batches: batches, DivergingEpoch: kafka.NoLeaderEpoch}
}

// TestFetchIsFull: if the next batch exceeds the partition's limit, the fetch does not wait for more.
func TestFetchIsFull(t *testing.T) {
	d := newDesk(t)
	d.request(11, fetchOf(1000, 1000))
	answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 10, stored(0, 900)) })
	if len(d.answers) != 1 {
		t.Errorf("900 of 1000 bytes are there, the next batch does not fit, and the client waits; asked is %+v", d.asked)
	}
}

// TestFetchWaitsInPeace: if a replica has more than fits, or no longer leads, it is not asked again and
// again until the fetch times out.
func TestFetchWaitsInPeace(t *testing.T) {
	begin := func() *desk {
		d := newDesk(t)
		d.request(10, fetchOf(5000, 1000))
		answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 1, stored(0, 900)) })
		return d
	}
	d := begin()
	answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 10) })
	if len(d.asked) > 0 {
		t.Error("the replica is asked again though nothing more fits")
	}
	if d.pass(500 * time.Millisecond); len(d.answers) != 1 {
		t.Error("no answer when time is over")
	}
	d = begin()
	answer(d, func(_ *message.Fetch, to message.Answered) any {
		return &message.FetchReply{Answered: to, Reason: kerror.NotLeaderOrFollower, DivergingEpoch: kafka.NoLeaderEpoch}
	})
	if len(d.asked) > 0 || len(d.answers) != 1 {
		t.Errorf("a replica that leads no more is asked again, or the client is not told: %d questions, %d answers", len(d.asked), len(d.answers))
	}
}

// TestFetchWhereTooManyWait: a replica at which too many fetches wait is not asked again and again.
func TestFetchWhereTooManyWait(t *testing.T) {
	d := newDesk(t)
	d.request(11, fetchOf(1, 1000))
	answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 0) })
	answer(d, func(_ *message.Fetch, to message.Answered) any {
		r := fetched(to, 0)
		r.Crowded = true
		return r
	})
	if len(d.asked) > 0 || len(d.answers) != 1 {
		t.Errorf("%d questions, %d answers", len(d.asked), len(d.answers))
	}
}

// inSegment is the answer of a replica whose next records are in a segment.
func inSegment(m *message.Fetch, to message.Answered) any {
	r := fetched(to, 10)
	r.Cold = &segment.ColdRange{Group: partitionGroup, To: 10, MaxBytes: m.MaxBytes}
	return r
}

// TestColdBytesOfTheGone: when a client disconnects during a read from segments, the bytes charged for it
// are released.
func TestColdBytesOfTheGone(t *testing.T) {
	d := newDesk(t)
	d.request(11, fetchOf(1, 1<<20))
	answer(d, inSegment)
	if n := d.client.Shared.coldBytes.Load(); n != 1<<20 {
		t.Fatalf("%d bytes are charged while a segment is read", n)
	}
	d.client.Close(d.Send)
	if n := d.client.Shared.coldBytes.Load(); n != 0 {
		t.Errorf("%d bytes stay charged for ever", n)
	}
}

// answeredFetch decodes the last answer.
func answeredFetch(t *testing.T, d *desk, version int16) *kmsg.FetchResponse {
	t.Helper()
	if len(d.answers) == 0 {
		t.Fatalf("no answer; asked is %d", len(d.asked))
	}
	resp := kmsg.NewPtrFetchResponse()
	resp.SetVersion(version)
	header := 4
	if resp.IsFlexible() {
		header = 5
	}
	if err := resp.ReadFrom(d.answers[len(d.answers)-1][header:]); err != nil {
		t.Fatal(err)
	}
	return resp
}

// newRackedDesk is a desk where node 2 has an in-sync replica in rack b.
func newRackedDesk(t *testing.T) *desk {
	d := newDesk(t)
	cfg := *config.Default()
	cfg.RackAwareReads = true
	d.Node.Config = func() *config.Broker { return &cfg }
	im := *d.Node.View.Image()
	im.Nodes = map[kafka.NodeID]*cluster.Node{1: {ID: 1, Host: "one", Port: 1, Rack: "a"}, 2: {ID: 2, Replica: 22, Host: "two", Port: 2, Rack: "b"}}
	d.Node.View.Publish(&im)
	d.Node.View.SetOnline(2, true)
	d.Node.View.SetLeader(partitionGroup, &cluster.Leadership{Term: 2, Leader: 1, InSync: []kafka.NodeID{1, 2}})
	return d
}

// TestNearbyReplicaAndOffsets: a consumer is sent to the replica in its rack only if its offset exists.
// Otherwise the leader itself must report the error: after an error from the other replica, the consumer
// would return to the leader, and be sent to that replica again for ever.
func TestNearbyReplicaAndOffsets(t *testing.T) {
	for _, gone := range []bool{false, true} {
		d := newRackedDesk(t)
		req := fetchOf(1, 1000)
		req.Rack = "b"
		d.request(11, req)
		if len(d.asked) > 0 {
			answer(d, func(m *message.Fetch, to message.Answered) any {
				r := fetched(to, 10)
				if r.Elsewhere = m.Nearest == 22 && !gone; gone {
					r.Reason = kerror.OffsetOutOfRange
				}
				return r
			})
		}
		p := answeredFetch(t, d, 11).Topics[0].Partitions[0]
		if gone && (p.ErrorCode != int16(kerror.OffsetOutOfRange) || p.PreferredReadReplica != -1) || !gone && (p.ErrorCode != 0 || p.PreferredReadReplica != 2 || p.HighWatermark != 10) {
			t.Errorf("the offset is gone: %v; the answer is error %d, replica %d, high watermark %d", gone, p.ErrorCode, p.PreferredReadReplica, p.HighWatermark)
		}
	}
}

// TestNearbyReplicaThatFails: a consumer that returns to the leader with the offset with which it was sent to
// the replica in its rack got no records there. The segment may be damaged, for example. The leader then serves
// it for a minute.
func TestNearbyReplicaThatFails(t *testing.T) {
	d := newRackedDesk(t)
	for i, c := range []struct {
		offset int64
		after  time.Duration
		away   bool
	}{{0, 0, true}, {3, 0, true}, {3, time.Hour, false}, {5, 0, false}, {5, 59 * time.Second, false}, {7, time.Second, true},
		{7, 0, false}, {7, time.Minute, true}} {
		d.pass(c.after)
		req := fetchOf(1, 1000)
		req.Rack, req.Topics[0].Partitions[0].FetchOffset = "b", c.offset
		d.request(11, req)
		answer(d, func(m *message.Fetch, to message.Answered) any {
			r := fetched(to, 10)
			if r.Elsewhere = m.Nearest == 22; !r.Elsewhere {
				r.Batches = [][]byte{stored(m.Offset, 100)}
			}
			return r
		})
		if p := answeredFetch(t, d, 11).Topics[0].Partitions[0]; (p.PreferredReadReplica == 2) != c.away || (len(p.RecordBatches) == 0) != c.away {
			t.Errorf("fetch %d, at offset %d: sent to replica %d, with %d bytes", i, c.offset, p.PreferredReadReplica, len(p.RecordBatches))
		}
	}
}

// TestStorageErrorOfOld: clients before version 6 do not know KAFKA_STORAGE_ERROR. They get an error that
// makes them look for the leader.
func TestStorageErrorOfOld(t *testing.T) {
	for version, want := range map[int16]kerror.Code{4: kerror.NotLeaderOrFollower, 5: kerror.NotLeaderOrFollower, 6: kerror.KafkaStorageError, 12: kerror.KafkaStorageError} {
		d := newDesk(t)
		d.request(version, fetchOf(1, 1000))
		answer(d, func(_ *message.Fetch, to message.Answered) any {
			return &message.FetchReply{Answered: to, Reason: kerror.KafkaStorageError, DivergingEpoch: kafka.NoLeaderEpoch}
		})
		if got := kerror.Code(answeredFetch(t, d, version).Topics[0].Partitions[0].ErrorCode); got != want {
			t.Errorf("version %d gets %v, not %v", version, got, want)
		}
	}
}

// TestMinAboveMax: if a fetch has a MinBytes above its MaxBytes, it gets what fits, at once.
func TestMinAboveMax(t *testing.T) {
	d := newDesk(t)
	req := fetchOf(5000, 1000)
	req.MaxBytes = 800
	d.request(11, req)
	answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 10, stored(0, 700)) })
	if len(d.answers) != 1 {
		t.Error("the answer is full, and the client waits")
	}
}

// TestUnknownPartitionWaits: an unknown partition does not end the wait of a fetch that has other
// partitions, but does if it is the only one.
func TestUnknownPartitionWaits(t *testing.T) {
	for _, alone := range []bool{false, true} {
		d := newDesk(t)
		req := fetchOf(1, 1000)
		gone := kmsg.NewFetchRequestTopic()
		gone.Topic, gone.Partitions = "gone", req.Topics[0].Partitions
		if req.Topics = append(req.Topics, gone); alone {
			req.Topics = req.Topics[1:]
		}
		d.request(11, req)
		if !alone {
			answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 0) })
		}
		if early := len(d.answers) == 1; early != alone {
			t.Errorf("beside others: %v; answered at once: %v", !alone, early)
		}
		d.pass(500 * time.Millisecond)
		if x := answeredFetch(t, d, 11).Topics; x[len(x)-1].Partitions[0].ErrorCode != int16(kerror.UnknownTopicOrPartition) {
			t.Errorf("a partition that is gone is answered as %+v", x)
		}
	}
}

// TestFetchOfAHole: a fetch waits if the segments have no records between its offset and the next open
// transaction.
func TestFetchOfAHole(t *testing.T) {
	for _, found := range []bool{false, true} {
		d := newDesk(t)
		d.request(11, fetchOf(1, 1<<20))
		answer(d, func(_ *message.Fetch, to message.Answered) any {
			r := fetched(to, 10)
			r.Cold = &segment.ColdRange{Group: partitionGroup, To: 10}
			return r
		})
		answer(d, func(_ *message.ReadCold, to message.Answered) any {
			if found {
				return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, 900)}}
			}
			return &message.ColdRead{Answered: to}
		})
		if (len(d.answers) == 1) != found {
			t.Errorf("found %v: %d answers at once", found, len(d.answers))
		}
		if d.pass(500 * time.Millisecond); len(d.answers) != 1 || d.client.Shared.coldBytes.Load() != 0 {
			t.Errorf("found %v: %d answers in the end, %d bytes are charged", found, len(d.answers), d.client.Shared.coldBytes.Load())
		}
	}
}

// TestSegmentReadTooSlow: a disk that does not respond must not end a consumer. The Java consumer throws
// an exception if a fetch fails with REQUEST_TIMED_OUT.
func TestSegmentReadTooSlow(t *testing.T) {
	d := newDesk(t)
	d.request(11, fetchOf(1, 1<<20))
	answer(d, inSegment)
	d.asked[0].then(nil)
	if got := kerror.Code(answeredFetch(t, d, 11).Topics[0].Partitions[0].ErrorCode); got != kerror.KafkaStorageError {
		t.Errorf("the answer is %v", got)
	}
}

// TestColdBytesAreShared: charged bytes that a read did not need are released at once, and many clients
// that receive slowly leave others room for more than one batch at a time.
func TestColdBytesAreShared(t *testing.T) {
	d := newDesk(t)
	d.request(11, fetchOfBoth())
	answer(d, inSegment)
	answer(d, inSegment)
	answer(d, func(_ *message.ReadCold, to message.Answered) any {
		return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, 900)}, Held: 4096}
	})
	if n := d.client.Shared.coldBytes.Load(); n != 4096+1<<20 {
		t.Errorf("%d bytes are charged for a buffer of 4 KiB and a read of 1 MiB", n)
	}
	for range 20 {
		d.asked = nil
		d.request(11, fetchOf(1, 50<<20))
		answer(d, inSegment)
	}
	if n := d.asked[0].m.(*message.ReadCold).Range.MaxBytes; n < 100<<10 {
		t.Errorf("beside 20 others a consumer gets %d bytes", n)
	}
}

// TestSmallSegmentsTogether: a partition with a small segment leaves room in the response for the next
// ones.
func TestSmallSegmentsTogether(t *testing.T) {
	d := newDesk(t)
	req := fetchOfBoth()
	req.MaxBytes = 1 << 20
	d.request(11, req)
	for range 2 {
		answer(d, func(_ *message.Fetch, to message.Answered) any {
			r := fetched(to, 10)
			r.Cold = &segment.ColdRange{Group: partitionGroup, To: 10, MaxBytes: 1000}
			return r
		})
	}
	if len(d.asked) != 2 {
		t.Errorf("a MiB has room for 1000 bytes of each of two partitions, and %d are read", len(d.asked))
	}
}

// TestHoleBesideOthers: while one partition has no records before an open transaction, the others are
// served, both with new records and with an old batch that exceeds the limit.
func TestHoleBesideOthers(t *testing.T) {
	nothing := func(_ *message.ReadCold, to message.Answered) any { return &message.ColdRead{Answered: to} }
	for _, old := range []bool{false, true} {
		d := newDesk(t)
		d.request(11, fetchOfBoth())
		if answer(d, inSegment); old {
			answer(d, inSegment)
			answer(d, nothing)
			answer(d, nothing)
			answer(d, inSegment)
			answer(d, func(m *message.ReadCold, to message.Answered) any {
				if !m.Range.MinOne {
					t.Error("a large batch is never read")
				}
				return &message.ColdRead{Answered: to, Batches: [][]byte{stored(0, 2<<20)}}
			})
		} else {
			answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 0) })
			answer(d, nothing)
			answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 0) })
			answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 1, stored(0, 900)) })
		}
		if len(d.answers) != 1 {
			t.Errorf("old records: %v; the client waits for them", old)
		}
	}
}
