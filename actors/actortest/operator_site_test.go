//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// site is a running cluster of the operator, with its clients.
type site struct {
	*tieredCluster
	*dataModel
	// protected says that no other cluster may delete its objects. That holds for a copy once it has had time to
	// announce itself, and until it is detached.
	protected bool
	// fenced says that the cluster has had time to see that another one owns the prefix.
	fenced bool
}

func (s *site) url() string { return s.c.Nodes[0].Settings.ObjectStore }

func (s *site) metadata(topic string) (t *cluster.Topic) {
	s.Await("topic "+topic, func() bool {
		if im := s.Newest(); im != nil {
			t = im.Topics[topic]
		}
		return t != nil
	})
	return t
}

func (s *site) leaderAddr(topic string) func() string {
	p := s.metadata(topic).Partitions[0]
	return func() string { addr, _ := s.LeaderOf(p); return addr }
}

// once sends a request once, and returns nil if no response comes.
func (s *site) once(addr string, req kmsg.Request) (resp kmsg.Response) {
	done := false
	s.client.Ask(addr, req, func(r kmsg.Response, _ error) { resp, done = r, true })
	if !s.c.RunUntil(2*clientRequest, func() bool { return done }) {
		s.t.Fatal(s.c.Violation)
	}
	return resp
}

func (s *site) awaitRedundancy() {
	s.Await("full redundancy", func() bool { return (&Wiper{w: &Workload{c: s.c}}).Redundant() == "" })
}

// alter sets topic configs, given as pairs of name and value.
func (s *site) alter(topic string, configs ...string) {
	s.t.Logf("    %s: %q", topic, configs)
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
	for c := range slices.Chunk(configs, 2) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c[0], Value: &c[1]})
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	s.Ask(s.client.anyBroker, req, func(r kmsg.Response) bool {
		a := r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
		if kerror.Code(a.ErrorCode) == kerror.InvalidConfig {
			s.c.Fail("altering %s: %s", topic, *a.ErrorMessage)
		}
		return a.ErrorCode == 0
	})
}

// The special timestamps of ListOffsets.
const latestOffset, earliestOffset, earliestLocalOffset = -1, -2, -4

func (s *site) askOffset(topic string, which int64) (answer kmsg.ListOffsetsResponseTopicPartition, ok bool) {
	req := &kmsg.ListOffsetsRequest{Version: 9, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: which, CurrentLeaderEpoch: -1}}}}}
	resp, ok := s.once(s.leaderAddr(topic)(), req).(*kmsg.ListOffsetsResponse)
	if !ok {
		return answer, false
	}
	return resp.Topics[0].Partitions[0], true
}

func (s *site) tryListOffset(topic string, which int64) (offset int64, ok bool) {
	answer, ok := s.askOffset(topic, which)
	return answer.Offset, ok && answer.ErrorCode == 0
}

func (s *site) listOffset(topic string, which int64) (offset int64) {
	s.Await("the offsets of "+topic, func() (ok bool) { offset, ok = s.tryListOffset(topic, which); return ok })
	return offset
}

// tryProduce sends a record once. If that is acknowledged, it sets the record's offset.
func (s *site) tryProduce(topic string, r *ackedRecord, txn *siteTransaction) bool {
	req, params := produceValue(topic, nil), batch.Params{}
	if txn != nil {
		req.TransactionID, params = &txn.id, batch.Params{Producer: &txn.producer, Transactional: true}
	}
	req.Topics[0].Partitions[0].Records = batch.Build(params,
		[]batch.Record{{Timestamp: kafka.Timestamp(r.time.UnixMilli()), Key: []byte(r.key), Value: []byte(r.value)}})
	resp, ok := s.once(s.leaderAddr(topic)(), req).(*kmsg.ProduceResponse)
	if !ok || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		return false
	}
	r.offset = resp.Topics[0].Partitions[0].BaseOffset
	return true
}

type siteTransaction struct {
	id, coordinator string
	producer        batch.Producer
}

// begin returns nil if any of its requests fails.
func (s *site) begin(topics []string) *siteTransaction {
	x := &siteTransaction{id: fmt.Sprint("txn-", s.c.Rand.IntN(3))}
	found, ok := s.once(s.client.anyBroker(),
		&kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: x.id, CoordinatorType: 1}).(*kmsg.FindCoordinatorResponse)
	if !ok || found.ErrorCode != 0 {
		return nil
	}
	x.coordinator = KafkaAddr(int(found.NodeID))
	p, ok := s.once(x.coordinator,
		&kmsg.InitProducerIDRequest{TransactionalID: &x.id, TransactionTimeoutMillis: 2000}).(*kmsg.InitProducerIDResponse)
	if !ok || p.ErrorCode != 0 {
		return nil
	}
	x.producer = batch.Producer{ID: kafka.ProducerID(p.ProducerID), Epoch: kafka.ProducerEpoch(p.ProducerEpoch)}
	add := &kmsg.AddPartitionsToTxnRequest{TransactionalID: x.id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch}
	for _, topic := range topics {
		add.Topics = append(add.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: []int32{0}})
	}
	added, ok := s.once(x.coordinator, add).(*kmsg.AddPartitionsToTxnResponse)
	if !ok || added.Topics[0].Partitions[0].ErrorCode != 0 {
		return nil
	}
	return x
}

func (s *site) end(x *siteTransaction, commit bool) bool {
	resp, ok := s.once(x.coordinator, &kmsg.EndTxnRequest{TransactionalID: x.id, ProducerID: int64(x.producer.ID),
		ProducerEpoch: int16(x.producer.Epoch), Commit: commit}).(*kmsg.EndTxnResponse)
	return ok && resp.ErrorCode == 0
}

// consume reads a topic's committed records up to the high watermark. stuckAt is the offset at which it has made no
// progress until the timeout, or -1.
func (s *site) consume(topic string, timeout func(offset int64) time.Duration) (log *servedLog, stuckAt int64) {
	log = &servedLog{}
	next := int64(0)
	for since := s.c.Now; s.c.Now-since < timeout(next); {
		req, from := fetchFrom(topic, next, 50), next
		req.IsolationLevel = 1
		if resp, ok := s.once(s.leaderAddr(topic)(), req).(*kmsg.FetchResponse); ok {
			switch a := &resp.Topics[0].Partitions[0]; kerror.Code(a.ErrorCode) {
			case kerror.OffsetOutOfRange:
				next = max(next, s.listOffset(topic, earliestOffset))
			case kerror.None:
				next = log.add(a, next)
				if next < a.HighWatermark {
					break
				}
				if end, ok := s.tryListOffset(topic, latestOffset); ok && next >= end { // a new leader's fetches may lag
					return log, -1
				}
			}
		}
		if next > from {
			since = s.c.Now
		} else {
			s.c.RunFor(2 * pause)
		}
	}
	return log, next
}
