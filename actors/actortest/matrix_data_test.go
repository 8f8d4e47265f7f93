//go:build e2e

package actortest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/transaction"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/verify"
)

// matrixTopics have one partition each, with groups from 2 on.
var matrixTopics = []string{"plain", "txn", "table", "tiered"}

// matrixData is what a cluster has acknowledged.
type matrixData struct {
	records []matrixRecord
	// round is also stored as a committed offset, and as a topic config.
	round int
}

type matrixRecord struct {
	topic, key, value string
	offset            int64
	// A transactional record is followed by its marker. An optional one was overwritten, or given up by a repair.
	transactional, aborted, optional bool
}

func (d matrixData) clone() matrixData { return matrixData{slices.Clone(d.records), d.round} }

const roundConfig = "delete.retention.ms"

func (r *matrixRun) createTopics() {
	configs := map[string]map[string]string{
		"table":  {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"},
		"tiered": {"remote.storage.enable": "True", "local.retention.bytes": "1", "segment.ms": "300"},
	}
	for _, topic := range matrixTopics {
		created := false
		r.client.CreateTopicWith(topic, 1, int16(len(r.c.Nodes)), configs[topic], func() { created = true })
		r.Await(topic, func() bool { return created && r.Newest().Topics[topic] != nil })
	}
	for kind := range int8(2) {
		r.Ask(r.leaderAddr("plain"), &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "m", CoordinatorType: kind},
			func(a kmsg.Response) bool { return a.(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	}
}

func (r *matrixRun) leaderAddr(topic string) func() string {
	return func() string {
		if im := r.Newest(); im != nil && im.Topics[topic] != nil {
			addr, _ := r.LeaderOf(im.Topics[topic].Partitions[0])
			return addr
		}
		return KafkaAddr(1)
	}
}

// writeRound adds to every topic. Large records stay in the log's files, and small ones are copied to segments.
func (r *matrixRun) writeRound() {
	r.data.round++
	round := r.data.round
	r.write("plain", "small", 0, nil)
	r.write("plain", "large", 300, nil)
	r.write("table", fmt.Sprint(round), 300, nil)
	r.write("table", "again", 0, nil)
	r.write("tiered", "large", 300, nil)
	r.transact(round%2 == 0)
	r.Ask(r.leaderAddr(group.TopicName), &kmsg.OffsetCommitRequest{Version: 5, Group: "m", Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "plain",
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: int64(round)}}}}},
		func(a kmsg.Response) bool {
			return a.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
		})
	r.Ask(r.leaderAddr("plain"), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "plain",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: roundConfig, Value: new(fmt.Sprint(round))}}}}},
		func(a kmsg.Response) bool {
			return a.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode == 0
		})
}

func (r *matrixRun) write(topic, key string, padding int, p *batch.Producer) {
	x := matrixRecord{topic: topic, key: key, transactional: p != nil,
		value: fmt.Sprintf("<record %d%s>", len(r.data.records), strings.Repeat(".", padding))}
	now := kafka.Timestamp(Epoch.Add(r.victim().Skew + r.c.Now).UnixMilli())
	req := &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000}
	if p != nil {
		req.TransactionID = new("m")
	} else {
		p = &batch.Producer{ID: kafka.ProducerID(1<<20 + len(r.data.records))} // so that a retry adds no copy
	}
	raw := batch.Build(batch.Params{Producer: p, Transactional: x.transactional},
		[]batch.Record{{Timestamp: now, Key: []byte(key), Value: []byte(x.value)}})
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}
	r.Ask(r.leaderAddr(topic), req, func(resp kmsg.Response) bool {
		a := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		x.offset = a.BaseOffset
		return a.ErrorCode == 0
	})
	for i, old := range r.data.records {
		if old.topic == "table" && old.key == key {
			r.data.records[i].optional = true
		}
	}
	r.data.records = append(r.data.records, x)
}

func (r *matrixRun) transact(commit bool) {
	coordinator := r.leaderAddr(transaction.TopicName)
	var p *kmsg.InitProducerIDResponse
	r.Ask(coordinator, &kmsg.InitProducerIDRequest{TransactionalID: new("m"), TransactionTimeoutMillis: 60_000},
		func(a kmsg.Response) bool { p = a.(*kmsg.InitProducerIDResponse); return p.ErrorCode == 0 })
	r.Ask(coordinator, &kmsg.AddPartitionsToTxnRequest{TransactionalID: "m", ProducerID: p.ProducerID,
		ProducerEpoch: p.ProducerEpoch, Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "txn", Partitions: []int32{0}}}},
		func(a kmsg.Response) bool {
			return a.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode == 0
		})
	r.write("txn", "large", 300, &batch.Producer{ID: kafka.ProducerID(p.ProducerID), Epoch: kafka.ProducerEpoch(p.ProducerEpoch)})
	r.data.records[len(r.data.records)-1].aborted = !commit
	r.Ask(coordinator, &kmsg.EndTxnRequest{TransactionalID: "m", ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
		Commit: commit}, func(a kmsg.Response) bool { return a.(*kmsg.EndTxnResponse).ErrorCode == 0 })
}

// try sends a request to a topic's leader once. It returns nil without a response.
func (r *matrixRun) try(topic string, req kmsg.Request) kmsg.Response {
	var resp kmsg.Response
	done := false
	r.client.Ask(r.leaderAddr(topic)(), req, func(a kmsg.Response, err error) {
		done = true
		if err == nil {
			resp = a
		}
	})
	r.c.RunUntil(time.Second, func() bool { return done })
	return resp
}

// unreadable returns what clients cannot read now. A wrong answer fails the test.
func (r *matrixRun) unreadable() (what []string) {
	if r.f.secured {
		return nil
	}
	for _, topic := range matrixTopics {
		if why := r.checkTopic(topic); why != "" {
			what = append(what, topic+": "+why)
		}
	}
	a, _ := r.try(group.TopicName, &kmsg.OffsetFetchRequest{Version: 5, Group: "m",
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "plain", Partitions: []int32{0}}}}).(*kmsg.OffsetFetchResponse)
	if a == nil || a.ErrorCode != 0 || a.Topics[0].Partitions[0].ErrorCode != 0 {
		what = append(what, "the committed offset")
	} else if got := a.Topics[0].Partitions[0].Offset; got != int64(r.data.round) && !r.offsetsLost {
		r.t.Fatalf("the committed offset is %d, expected %d", got, r.data.round)
	}
	if len(what) == 0 && r.Newest().Topics["plain"].Configs[roundConfig] != fmt.Sprint(r.data.round) && !r.metadataLost {
		what = append(what, "the newest config")
	}
	return what
}

// checkTopic compares what a read_committed consumer gets, and returns why it does not reach the end.
func (r *matrixRun) checkTopic(topic string) (why string) {
	log, next := &servedLog{}, int64(0)
	for done := false; !done && why == ""; {
		resp, _ := r.try(topic, &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1,
			IsolationLevel: 1, MinBytes: 1, MaxWaitMillis: 200, Topics: []kmsg.FetchRequestTopic{{Topic: topic,
				Partitions: []kmsg.FetchRequestTopicPartition{
					{FetchOffset: next, PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: -1}}}}}).(*kmsg.FetchResponse)
		if resp == nil {
			why = "no response"
			break
		}
		a, from := &resp.Topics[0].Partitions[0], next
		next = max(log.add(a, from), a.LogStartOffset)
		done = a.ErrorCode == 0 && next >= a.HighWatermark
		if !done && next == from {
			why = fmt.Sprintf("error %d at offset %d; stable %d, end %d", a.ErrorCode, next, a.LastStableOffset, a.HighWatermark)
		}
	}
	if why == "" && !r.endsAt(topic, next) {
		why = fmt.Sprint("the leader does not confirm the end at offset ", next)
	}
	got := log.records
	for _, x := range r.data.records {
		if x.topic != topic || (why != "" && x.offset >= next) {
			continue
		}
		served := len(got) > 0 && got[0].offset == x.offset && string(got[0].key) == x.key && string(got[0].value) == x.value
		if served {
			got = got[1:]
		}
		if served == x.aborted && !x.optional {
			r.t.Fatalf("%s, offset %d of %d: served %v, aborted %v", topic, x.offset, next, served, x.aborted)
		}
	}
	if len(got) > 0 {
		r.t.Fatalf("%s, offset %d: nobody wrote %.20q there", topic, got[0].offset, got[0].value)
	}
	return why
}

// endsAt asks for the latest offset. As in Kafka, a new leader refuses that while its high watermark may be behind.
func (r *matrixRun) endsAt(topic string, end int64) bool {
	a, _ := r.try(topic, &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1, CurrentLeaderEpoch: -1}},
	}}}).(*kmsg.ListOffsetsResponse)
	return a != nil && a.Topics[0].Partitions[0].ErrorCode == 0 && a.Topics[0].Partitions[0].Offset == end
}

// giveUp excuses the records that a repair has named, but only if the damage has touched them or their marker.
func (r *matrixRun) giveUp(partition string, lost verify.Range) {
	r.offsetsLost = r.offsetsLost || partition == group.TopicName+"-0"
	named := func(offset int64) bool { return lost.From <= offset && offset < lost.To }
	for i, x := range r.data.records {
		if x.topic+"-0" == partition && ((named(x.offset) && r.touched(x)) || (named(x.offset+1) && r.touchedMarker(x))) {
			r.data.records[i].optional, r.unreportedLoss = true, true
		}
	}
}

// touched reports whether the damage has changed a record's batch, and no tiered object has it.
func (r *matrixRun) touched(x matrixRecord) bool {
	for key, b := range r.f.stored {
		if strings.HasPrefix(key, "segments/") && bytes.Contains(b, []byte(x.value)) {
			return false
		}
	}
	return r.changed([]byte(x.value), 1)
}

// touchedMarker reports whether the damage has changed the marker of a record's transaction.
func (r *matrixRun) touchedMarker(x matrixRecord) bool {
	const length = 66 // of a control batch, after its offset and this field
	head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(x.offset+1)), length)
	return x.transactional && r.changed(head, length)
}

// changed reports whether the damage has changed the batch that has some bytes, and rest more after them.
func (r *matrixRun) changed(part []byte, rest int) bool {
	const headers = 160 // of the batch, its entry and its frame
	before, after := r.f.stored[r.cell.name], r.cell.content
	at := bytes.Index(before, part)
	from, to := max(at-headers, 0), at+len(part)+rest
	return at >= 0 && (to > len(after) || !bytes.Equal(before[from:to], after[from:to]))
}

// abortHanging does what `transaction abort` does, for all open transactions of a topic.
func abortHanging(topic string, try func(topic string, req kmsg.Request) kmsg.Response) {
	a, _ := try(topic, &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{
		{Topic: topic, Partitions: []int32{0}}}}).(*kmsg.DescribeProducersResponse)
	if a == nil {
		return
	}
	for _, p := range a.Topics[0].Partitions[0].ActiveProducers {
		if p.CurrentTxnStartOffset >= 0 {
			try(topic, &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
				ProducerID: p.ProducerID, ProducerEpoch: int16(p.ProducerEpoch), CoordinatorEpoch: p.CoordinatorEpoch,
				Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}}}}})
		}
	}
}
