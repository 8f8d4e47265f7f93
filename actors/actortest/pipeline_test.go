//go:build e2e

package actortest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// rawClient is one connection to a single node. It sends requests when it is told to, whatever is under way.
type rawClient struct {
	t         *testing.T
	cluster   *Cluster
	socket    env.Socket
	awaited   []kmsg.Response
	responses []kmsg.Response
	closed    bool
}

func (c *Cluster) dial(t *testing.T) *rawClient {
	t.Helper()
	r := &rawClient{t: t, cluster: c}
	(&network{world: c.World, net: c.Net}).Dial(KafkaAddr(1), time.Second, func(s env.Socket, err error) {
		if err != nil {
			t.Fatal(err)
		}
		r.socket = s
		s.Start(env.SocketLimits{}, r)
	})
	c.waitFor(t, "connected", func() bool { return r.socket != nil })
	return r
}

func (r *rawClient) Closed(error) { r.closed = true }

func (r *rawClient) Frame(f env.Frame) {
	r.socket.Release()
	resp, body := shift(&r.awaited), f.Payload[4:]
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		body = body[1:]
	}
	if err := resp.ReadFrom(body); err != nil {
		r.t.Fatalf("%T: %v", resp, err)
	}
	r.responses = append(r.responses, resp)
}

// send sends requests without waiting for responses.
func (r *rawClient) send(requests ...kmsg.Request) {
	for _, req := range requests {
		if p, ok := req.(*kmsg.ProduceRequest); !ok || p.Acks != 0 {
			r.awaited = append(r.awaited, req.ResponseKind())
		}
		r.socket.Send([][]byte{kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]}, nil)
	}
}

// stallDisk makes the next requests arrive while the first one waits for the log. A simulated disk takes no time.
func (r *rawClient) stallDisk() { r.cluster.Nodes[0].Hold(true, 10*time.Millisecond) }

// await returns the responses since the last call, once all have arrived.
func (r *rawClient) await() (responses []kmsg.Response) {
	r.t.Helper()
	r.cluster.waitFor(r.t, "responses", func() bool { return len(r.awaited) == 0 || r.closed })
	if r.closed {
		r.t.Fatalf("the connection was closed with %d responses outstanding", len(r.awaited))
	}
	responses, r.responses = r.responses, nil
	return responses
}

// roundTrip sends a request, and lets the node come to rest after the response.
func (r *rawClient) roundTrip(req kmsg.Request) []kmsg.Response {
	r.t.Helper()
	r.send(req)
	responses := r.await()
	r.cluster.RunFor(10 * time.Millisecond)
	if continuesAfterResponse(req) {
		r.cluster.RunFor(time.Second) // a marker may need a second attempt
	}
	return responses
}

func standalone(n *Node) { n.Settings.Mode, n.Settings.RaftAddr = config.Standalone, "" }

// preparedNode returns a connection to a node with two topics, a stable classic group and a transactional
// producer, and a source of requests about them.
func preparedNode(t *testing.T, seed uint64) (*rawClient, *requestSource) {
	t.Helper()
	cryptotest.SetGlobalRandom(t, seed)
	c := NewCluster(seed, 1)
	c.Brief = true
	standalone(c.Nodes[0])
	// What the node does in the background, or after a while, is no effect of a request.
	maps.Copy(c.Nodes[0].Settings.Kafka, map[string]string{
		"auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": "0",
		"group.consumer.assignment.interval.ms": "0", "group.share.assignment.interval.ms": "0",
		"group.streams.assignment.interval.ms": "0", "group.streams.initial.rebalance.delay.ms": "0",
	})
	c.Nodes[0].Start()
	c.RunFor(2 * time.Second)
	r := c.dial(t)
	s := &requestSource{Rand: rand.New(rand.NewPCG(seed, 1)), topicIDs: map[string][16]byte{}}
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "kept", NumPartitions: 2, ReplicationFactor: 1},
		{Topic: "other", NumPartitions: 1, ReplicationFactor: 1},
	}}
	for _, topic := range r.roundTrip(create)[0].(*kmsg.CreateTopicsResponse).Topics {
		s.topicIDs[topic.Topic] = topic.TopicID
	}
	for kind, key := range []string{"classic", "txn", "Share:AAAAAAAAAAAAAAAAAAAAAQ:0"} {
		r.roundTrip(&kmsg.FindCoordinatorRequest{Version: 6, CoordinatorType: int8(kind), CoordinatorKeys: []string{key}})
	}
	c.RunFor(2 * time.Second)
	join := s.request(kmsg.JoinGroup)
	join.SetVersion(3)
	joined := r.roundTrip(join)[0].(*kmsg.JoinGroupResponse)
	s.member, s.generation = joined.MemberID, joined.Generation
	synced := r.roundTrip(s.request(kmsg.SyncGroup))[0].(*kmsg.SyncGroupResponse)
	initialize := s.request(kmsg.InitProducerID)
	initialize.SetVersion(2)
	producer := r.roundTrip(initialize)[0].(*kmsg.InitProducerIDResponse)
	if joined.ErrorCode != 0 || synced.ErrorCode != 0 || producer.ErrorCode != 0 {
		t.Fatalf("%+v\n%+v\n%+v", joined, synced, producer)
	}
	s.producer = batch.Producer{
		ID: kafka.ProducerID(producer.ProducerID), Epoch: kafka.ProducerEpoch(producer.ProducerEpoch),
	}
	return r, s
}

// incidental matches what differs between two runs of the same requests: random ids and times.
var incidental = regexp.MustCompile(`\[(\d+,){15}\d+\]|\b17\d{11}\b|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

func results(t *testing.T, responses []kmsg.Response) (out []string) {
	t.Helper()
	for _, resp := range responses {
		if fetch, ok := resp.(*kmsg.FetchResponse); ok {
			clearMarkerTimes(fetch)
		}
		text, err := json.Marshal(resp)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, fmt.Sprintf("%T %s", resp, incidental.ReplaceAll(text, []byte("_"))))
	}
	return out
}

func clearMarkerTimes(resp *kmsg.FetchResponse) {
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			for h, b := range batch.Split(p.RecordBatches) {
				if h.Control() {
					clear(b[17:21]) // the CRC
					clear(b[27:43]) // the times
				}
			}
		}
	}
}

// flushEnds has the bytes of each batch that was the last one of a flush. A fetch from segments stops at such a batch,
// and the timing of flushes differs between runs.
type flushEnds map[string]bool

func watchFlushes(w *World) flushEnds {
	ends := flushEnds{}
	// latency sees every message, including writes that a nested step handles at once.
	w.latency = func(m any) time.Duration {
		if write, ok := m.(*message.WriteSegment); ok {
			ends.add(write)
		}
		return 0
	}
	return ends
}

func (ends flushEnds) add(write *message.WriteSegment) {
	for _, e := range slices.Backward(write.Append.Entries) {
		if e.BaseOffset >= 0 {
			ends[string(e.Data)] = true
			return
		}
	}
}

// shorten cuts the other run's response to the length of this run's, in partitions where this run's fetch stopped
// at the end of a flush. Any other difference remains.
func (ends flushEnds) shorten(own, other kmsg.Response) {
	ours, theirs := fetchedPartitions(own), fetchedPartitions(other)
	for i := range min(len(ours), len(theirs)) {
		var last []byte
		for _, b := range batch.Split(ours[i].RecordBatches) {
			last = b
		}
		if size := len(ours[i].RecordBatches); ends[string(last)] && size < len(theirs[i].RecordBatches) {
			theirs[i].RecordBatches = theirs[i].RecordBatches[:size]
		}
	}
}

func fetchedPartitions(resp kmsg.Response) (all []*kmsg.FetchResponseTopicPartition) {
	if fetch, ok := resp.(*kmsg.FetchResponse); ok {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				all = append(all, &topic.Partitions[i])
			}
		}
	}
	return all
}

// continuesAfterResponse reports whether a request starts work that its response does not wait for, as in Apache
// Kafka: transaction markers, the removal of a deleted topic's offsets, and the initialization of a share group's state.
// It ends a pipeline.
func continuesAfterResponse(req kmsg.Request) bool {
	key := kmsg.Key(req.Key())
	return key == kmsg.EndTxn || key == kmsg.InitProducerID || key == kmsg.DeleteTopics || key == kmsg.ShareGroupHeartbeat
}

// comparePipelined fails unless requests have the same results in one pipeline as one at a time.
func comparePipelined(t *testing.T, seed uint64, requests func(*requestSource) []kmsg.Request) []kmsg.Response {
	t.Helper()
	r, s := preparedNode(t, seed)
	controlEnds := watchFlushes(r.cluster.World)
	var control []kmsg.Response
	for _, req := range requests(s) {
		control = append(control, r.roundTrip(req)...)
	}
	r, s = preparedNode(t, seed)
	r.stallDisk()
	pipelinedEnds := watchFlushes(r.cluster.World)
	var pipelined []kmsg.Response
	for _, req := range requests(s) {
		if continuesAfterResponse(req) {
			pipelined = append(pipelined, r.roundTrip(req)...)
		} else {
			r.send(req)
		}
	}
	pipelined = append(pipelined, r.await()...)
	for i := range control {
		controlEnds.shorten(control[i], pipelined[i])
		pipelinedEnds.shorten(pipelined[i], control[i])
	}
	got := results(t, pipelined)
	for i, want := range results(t, control) {
		if got[i] != want {
			t.Errorf("seed %d, response %d\npipelined:     %s\none at a time: %s", seed, i, got[i], want)
			break
		}
	}
	return control
}

// TestRandomPipelines sends every API in random order, among many requests that write and read offsets.
func TestRandomPipelines(t *testing.T) {
	frequent := []kmsg.Key{
		kmsg.Produce, kmsg.Produce, kmsg.Produce, kmsg.ListOffsets, kmsg.Fetch, kmsg.OffsetCommit, kmsg.OffsetFetch,
	}
	for seed := range suite.Size[uint64](t, 12, 300) {
		comparePipelined(t, seed, func(s *requestSource) (requests []kmsg.Request) {
			var keys []kmsg.Key
			for _, key := range api.Keys() {
				keys = append(keys, kmsg.Key(key), oneOf(s.Rand, frequent...))
			}
			s.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
			for _, key := range keys {
				requests = append(requests, s.request(key))
			}
			return requests
		})
	}
}

func commitOf(s *requestSource, offset int64) kmsg.Request {
	partitions := []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}
	return &kmsg.OffsetCommitRequest{
		Version: 8, Group: "classic", MemberID: s.member, Generation: s.generation,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "kept", Partitions: partitions}},
	}
}

var fetchCommitted = &kmsg.OffsetFetchRequest{
	Version: 5, Group: "classic", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "kept", Partitions: []int32{0}}},
}

func offsetIn(resp kmsg.Response) int64 {
	return resp.(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0].Offset
}

func produceOf(acks int16) kmsg.Request {
	records := batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli())}})
	return &kmsg.ProduceRequest{Version: 9, Acks: acks, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "kept", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}},
	}}
}

func TestCommitsPrecedeLeavingAndJoining(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.LeaveGroup, kmsg.JoinGroup} {
		responses := comparePipelined(t, 1, func(s *requestSource) []kmsg.Request {
			return []kmsg.Request{commitOf(s, 1), commitOf(s, 2), s.request(key), fetchCommitted}
		})
		if offset := offsetIn(responses[3]); offset != 2 {
			t.Errorf("before %s: offset %d is committed, want 2", key.Name(), offset)
		}
	}
}

func TestListOffsetsSeesEarlierProduce(t *testing.T) {
	latest := &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: "kept", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}},
	}}
	r, _ := preparedNode(t, 1)
	for i := range 90 {
		acks := int16(i%3 - 1)
		r.stallDisk()
		r.send(produceOf(acks), latest)
		responses := r.await()
		if end := responses[len(responses)-1].(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset; end != int64(i+1) {
			t.Fatalf("acks=%d: the end offset is %d after %d records", acks, end, i+1)
		}
	}
}

// TestProducesOverlap: all batches of a pipeline reach the log while the first one waits for the disk.
func TestProducesOverlap(t *testing.T) {
	r, _ := preparedNode(t, 1)
	node := r.cluster.Nodes[0]
	node.Hold(true, 500*time.Millisecond)
	received := node.Handle.Node.Metrics.GetOrCreateCounter("chronik_records_received_total")
	for range 5 {
		r.send(produceOf(-1))
	}
	r.cluster.RunFor(100 * time.Millisecond)
	if received.Get() != 5 || len(r.responses) > 0 {
		t.Errorf("%d of 5 batches are under way, %d are acknowledged", received.Get(), len(r.responses))
	}
	r.await()
}

// TestRequestsOutliveTheirConnection: what a client has sent before it closed the socket takes effect.
func TestRequestsOutliveTheirConnection(t *testing.T) {
	r, s := preparedNode(t, 1)
	r.cluster.Nodes[0].Hold(true, 200*time.Millisecond)
	r.send(commitOf(s, 1), produceOf(0), commitOf(s, 2), commitOf(s, 3))
	r.socket.Close()
	r.cluster.RunFor(time.Second)
	if offset := offsetIn(r.cluster.dial(t).roundTrip(fetchCommitted)[0]); offset != 3 {
		t.Errorf("offset %d is committed, want 3", offset)
	}
}
