//go:build e2e

package actortest

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kerror"
)

// sessionConsumer reads the topic "kept" through a fetch session, and names only partitions whose offset changed.
type sessionConsumer struct {
	*rawClient
	id, epoch int32
	changed   map[int32]bool
	views     map[int32]partitionView
}

// partitionView is what a consumer knows of a partition.
type partitionView struct {
	offset, high, start int64
	code                kerror.Code
}

func newSessionConsumer(t *testing.T, c *Cluster, partitions int32) *sessionConsumer {
	s := &sessionConsumer{rawClient: c.dial(t), changed: map[int32]bool{}, views: map[int32]partitionView{}}
	for p := range partitions {
		s.changed[p] = true
	}
	return s
}

func (s *sessionConsumer) startFetch(wait int32) {
	topic := kmsg.FetchRequestTopic{Topic: "kept"}
	for _, index := range slices.Sorted(maps.Keys(s.changed)) {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = index
		p.FetchOffset = s.views[index].offset
		p.PartitionMaxBytes = 1 << 20
		topic.Partitions = append(topic.Partitions, p)
	}
	clear(s.changed)
	s.send(&kmsg.FetchRequest{
		Version: 11, ReplicaID: -1, MaxWaitMillis: wait, MinBytes: 1, MaxBytes: 1 << 20, SessionID: s.id,
		SessionEpoch: s.epoch, Topics: []kmsg.FetchRequestTopic{topic},
	})
}

func (s *sessionConsumer) finishFetch() {
	s.t.Helper()
	responses := s.await()
	resp := responses[len(responses)-1].(*kmsg.FetchResponse)
	if resp.ErrorCode != 0 || resp.SessionID == 0 {
		s.t.Fatalf("%+v", resp)
	}
	s.id, s.epoch = resp.SessionID, s.epoch+1
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			v := partitionView{s.views[p.Partition].offset, p.HighWatermark, p.LogStartOffset, kerror.Code(p.ErrorCode)}
			for h := range batch.Split(p.RecordBatches) {
				v.offset, s.changed[p.Partition] = int64(h.LastOffset())+1, true
			}
			s.views[p.Partition] = v
		}
	}
}

func produceTo(partition int32) kmsg.Request {
	req := produceOf(-1).(*kmsg.ProduceRequest)
	req.Topics[0].Partitions[0].Partition = partition
	return req
}

func TestFetchSessionCostsWhatIsBusy(t *testing.T) {
	messages := func(partitions int32) int {
		producer := startedNode(t)
		c := producer.cluster
		producer.roundTrip(createTopicRequest("kept", partitions))
		c.RunFor(10 * time.Second)
		s, before := newSessionConsumer(t, c, partitions), 0
		for i := range 22 {
			if i == 2 {
				before = c.Messages
			}
			s.startFetch(500)
			producer.roundTrip(produceTo(0))
			s.finishFetch()
		}
		if got := s.views[0].offset; got != 22 {
			t.Fatalf("%d of 22 records were fetched", got)
		}
		return c.Messages - before
	}
	if one, many := messages(1), messages(300); many > one+one/4 {
		t.Errorf("20 fetches take %d messages with one partition, and %d with 299 idle ones besides", one, many)
	}
}

// TestFetchSessionMissesNothing: whatever happens to idle partitions, the next fetch reports it, and a fetch that
// waits ends at the next record.
func TestFetchSessionMissesNothing(t *testing.T) {
	const partitions = 6
	producer := startedNode(t)
	c, random := producer.cluster, rand.New(rand.NewPCG(1, 1))
	producer.roundTrip(createTopicRequest("kept", partitions))
	s, want := newSessionConsumer(t, c, partitions), map[int32]partitionView{}
	for p := range int32(partitions) {
		want[p] = partitionView{}
	}
	for step := range 400 {
		p := random.Int32N(partitions)
		v, began := want[p], c.Now
		switch random.IntN(5) {
		case 0: // in one pipeline with the fetch
			s.stallDisk()
			s.send(produceTo(p))
			s.startFetch(0)
			v.offset++
		case 1:
			s.startFetch(20_000)
			c.RunFor(time.Duration(random.IntN(5)) * time.Millisecond)
			producer.roundTrip(produceTo(p))
			v.offset++
		case 2:
			producer.roundTrip(&kmsg.DeleteRecordsRequest{TimeoutMillis: 5000, Topics: []kmsg.DeleteRecordsRequestTopic{
				{Topic: "kept", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p, Offset: v.offset}}},
			}})
			v.start = v.offset
			s.startFetch(0)
		default:
			s.startFetch(random.Int32N(20))
		}
		v.high = v.offset
		want[p] = v
		s.finishFetch()
		if !maps.Equal(s.views, want) || c.Now-began > 10*time.Second {
			t.Fatalf("step %d, after %v: the consumer knows %v, want %v", step, c.Now-began, s.views, want)
		}
		if step == 200 {
			c.RunFor(6 * time.Minute) // the watches expire
		}
	}
	producer.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 5000, TopicNames: []string{"kept"}})
	s.startFetch(0)
	s.finishFetch()
	for p, v := range s.views {
		if v.code != kerror.UnknownTopicOrPartition {
			t.Errorf("partition %d of the deleted topic: %v", p, v.code)
		}
	}
}

// TestFetchSessionRepeatsRecords: a client that does not advance its offset gets the same records again.
func TestFetchSessionRepeatsRecords(t *testing.T) {
	producer := startedNode(t)
	producer.roundTrip(createTopicRequest("kept", 2))
	producer.roundTrip(produceTo(0))
	s := newSessionConsumer(t, producer.cluster, 2)
	for i := range 4 {
		s.startFetch(100)
		s.finishFetch()
		if s.views[0].offset != 1 {
			t.Fatalf("fetch %d has no record", i)
		}
		s.views[0] = partitionView{}
		if i%2 == 0 {
			clear(s.changed)
		}
	}
}

// TestShareFetchKeepsItsByteLimit: only the first batch of a response may exceed the limit.
func TestShareFetchKeepsItsByteLimit(t *testing.T) {
	r, source := preparedNode(t, 1)
	r.roundTrip(&kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "kept", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}, {Partition: 1}}},
	}})
	r.roundTrip(produceTo(0))
	r.roundTrip(produceTo(1))
	for epoch := range int32(2) {
		resp := r.roundTrip(&kmsg.ShareFetchRequest{
			Version: 1, GroupID: new("g"), MemberID: new("AAAAAAAAAAAAAAAAAAAAAQ"), ShareSessionEpoch: epoch,
			MaxWaitMillis: 500, MaxBytes: 100, MaxRecords: 10, Topics: []kmsg.ShareFetchRequestTopic{
				{TopicID: source.topicIDs["kept"], Partitions: []kmsg.ShareFetchRequestTopicPartition{{}, {Partition: 1}}},
			},
		})[0].(*kmsg.ShareFetchResponse)
		acquired := 0
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				acquired += len(p.AcquiredRecords)
			}
		}
		if acquired != 1 {
			t.Fatalf("fetch %d has %d batches of 68 bytes, with a limit of 100: %+v", epoch, acquired, resp)
		}
	}
}
