//go:build e2e

package actortest

import (
	"fmt"
	"maps"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/env"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
)

// Quotas are measured over quotaRun, of which the saved-up burst is 2.5 %.
const quotaRun = 40 * time.Second

// quotaNode returns a connection to a single node with topic t and one quota.
func quotaNode(t *testing.T, entity, key string, rate float64, settings map[string]string) *rawClient {
	c := NewCluster(1, 1)
	cryptotest.SetGlobalRandom(t, c.Seed)
	standalone(c.Nodes[0])
	maps.Copy(c.Nodes[0].Settings.Kafka, map[string]string{"quota.window.num": "2", "quota.window.size.seconds": "1",
		"controller.quota.window.num": "1", "controller.quota.window.size.seconds": "1"})
	maps.Copy(c.Nodes[0].Settings.Kafka, settings)
	c.Nodes[0].Start()
	c.RunFor(time.Second)
	r := c.dial(t)
	r.roundTrip(newTopicRequest("t", 1))
	set := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: entity}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: rate}},
	}}}
	if resp := r.roundTrip(set)[0].(*kmsg.AlterClientQuotasResponse); resp.Entries[0].ErrorCode != 0 {
		t.Fatalf("%+v", resp)
	}
	return r
}

func newTopicRequest(name string, replicas int16) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 3000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: replicas}}}
}

func produceValue(topic string, value []byte) *kmsg.ProduceRequest {
	records := batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Value: value}})
	return &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 2000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}}}
}

func fetchFrom(topic string, offset int64, wait int32) *kmsg.FetchRequest {
	return &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxWaitMillis: wait, MinBytes: 1, MaxBytes: 1 << 20,
		SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{
			{CurrentLeaderEpoch: -1, FetchOffset: offset, PartitionMaxBytes: 1 << 20}}}}}
}

func checkRate(t *testing.T, amount int, rate float64) {
	t.Helper()
	got := float64(amount) / quotaRun.Seconds() / rate
	t.Logf("%.3f times the quota", got)
	if got < 0.9 || got > 1.1 {
		t.Fail()
	}
}

// greedy has three connections of one user send requests as fast as they are answered, ignoring the throttle
// time. It returns the sum of what the responses are worth.
func greedy(t *testing.T, c *Cluster, request func() kmsg.Request, worth func(kmsg.Response) int) (total int) {
	throttled := false
	for range 3 {
		client := c.NewClient("greedy")
		var next func()
		next = func() {
			client.Ask(KafkaAddr(1), request(), func(resp kmsg.Response, err error) {
				if err == nil {
					millis, _ := resp.(kmsg.ThrottleResponse).Throttle()
					total, throttled = total+worth(resp), throttled || millis > 0
				}
				next()
			})
		}
		next()
	}
	c.RunFor(quotaRun)
	if !throttled || c.Violation != nil {
		t.Errorf("told of a throttle time: %v; %v", throttled, c.Violation)
	}
	return total
}

func TestProduceQuota(t *testing.T) {
	r := quotaNode(t, quota.User, quota.Produce, 10_000, nil)
	req := produceValue("t", make([]byte, 2000))
	checkRate(t, greedy(t, r.cluster, func() kmsg.Request { return req }, func(resp kmsg.Response) int {
		if resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
			return 0
		}
		return len(req.Topics[0].Partitions[0].Records)
	}), 10_000)
}

func TestConsumeQuota(t *testing.T) {
	r := quotaNode(t, quota.ClientID, quota.Consume, 10_000, nil)
	for range 20 {
		r.roundTrip(produceValue("t", make([]byte, 2000)))
	}
	checkRate(t, greedy(t, r.cluster, func() kmsg.Request { return fetchFrom("t", 0, 0) }, func(resp kmsg.Response) int {
		return len(resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches)
	}), 10_000)
}

func TestMutationQuota(t *testing.T) {
	r := quotaNode(t, quota.User, quota.Mutation, 2, nil)
	asked, refused := 0, 0
	checkRate(t, greedy(t, r.cluster, func() kmsg.Request {
		asked++
		return newTopicRequest(fmt.Sprint("t", asked), 1)
	}, func(resp kmsg.Response) int {
		if resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode == int16(kerror.ThrottlingQuotaExceeded) {
			refused++
			return 0
		}
		return 1
	}), 2)
	if refused == 0 {
		t.Error("no topic was refused")
	}
}

func TestRefusedTopicsAreNotCharged(t *testing.T) {
	r := quotaNode(t, quota.User, quota.Mutation, 0.1, nil)
	for range 2 {
		req := newTopicRequest("wide", 7)
		req.Topics[0].NumPartitions = 9000
		resp := r.roundTrip(req)[0].(*kmsg.CreateTopicsResponse)
		if resp.ThrottleMillis != 0 || resp.Topics[0].ErrorCode != int16(kerror.InvalidReplicationFactor) {
			t.Fatalf("%+v", resp)
		}
	}
}

func TestAutoCreationUsesMutationQuota(t *testing.T) {
	r := quotaNode(t, quota.User, quota.Mutation, 2, map[string]string{"num.partitions": "2"})
	use := &kmsg.MetadataRequest{Version: 9, AllowAutoTopicCreation: true}
	for i := range 60 {
		use.Topics = append(use.Topics, kmsg.MetadataRequestTopic{Topic: new(fmt.Sprint("auto", i))})
	}
	client, partitions := r.cluster.NewClient("greedy"), 0
	var next func(kmsg.Response, error)
	next = func(resp kmsg.Response, _ error) {
		if m, ok := resp.(*kmsg.MetadataResponse); ok {
			partitions = 0
			for _, topic := range m.Topics {
				partitions += len(topic.Partitions)
			}
		}
		if partitions < 2*len(use.Topics) {
			client.Ask(KafkaAddr(1), use, next)
		}
	}
	next(nil, nil)
	r.cluster.RunFor(quotaRun)
	checkRate(t, partitions, 2)
}

// TestClosingDoesNotEndTheQuota: what a producer with acks=0 leaves behind is stored at its rate, and all of it.
func TestClosingDoesNotEndTheQuota(t *testing.T) {
	r := quotaNode(t, quota.User, quota.Produce, 2000, nil)
	req := produceValue("t", make([]byte, 1900))
	req.Acks = 0
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]
	r.cluster.probe(func(p *probe) {
		for range 60 {
			p.socket.Send([][]byte{frame}, nil)
		}
		p.socket.Close()
	})
	stored := func() int {
		r.cluster.RunFor(quotaRun)
		return int(r.roundTrip(fetchFrom("t", 0, 0))[0].(*kmsg.FetchResponse).Topics[0].Partitions[0].HighWatermark)
	}
	checkRate(t, stored()*len(frame), 2000)
	if n := stored(); n != 60 {
		t.Errorf("%d of 60 records are stored", n)
	}
}

// TestReconnectingGainsOneProduce: as in Apache Kafka, a new connection is muted by its first request.
func TestReconnectingGainsOneProduce(t *testing.T) {
	for _, acks := range []int16{0, -1} {
		r := quotaNode(t, quota.User, quota.Produce, 100, nil)
		req := produceValue("t", make([]byte, 1900))
		req.Acks = acks
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]
		const connections = 5
		for range connections {
			r.cluster.probe(func(p *probe) {
				p.served = func(*probe) {}
				for range 8 {
					p.socket.Send([][]byte{frame}, nil)
				}
				p.socket.Close()
			})
			r.cluster.RunFor(time.Second)
		}
		stored := r.roundTrip(fetchFrom("t", 0, 0))[0].(*kmsg.FetchResponse).Topics[0].Partitions[0].HighWatermark
		pause := r.roundTrip(produceValue("t", nil))[0].(*kmsg.ProduceResponse).ThrottleMillis
		if stored != connections || pause < connections*18_000 {
			t.Errorf("acks=%d: %d records are stored, and the user owes %d ms", acks, stored, pause)
		}
	}
}

// probe is a connection that sends one request.
type probe struct {
	socket env.Socket
	served func(*probe)
}

func (p *probe) Frame(env.Frame) { p.served(p) }
func (p *probe) Closed(error)    {}

func (c *Cluster) probe(served func(*probe)) {
	(&network{world: c.World, net: c.Net}).Dial(KafkaAddr(1), time.Second, func(s env.Socket, _ error) {
		s.Start(env.SocketLimits{}, &probe{s, served})
		s.Send([][]byte{kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 1)[4:]}, nil)
	})
}

func TestConnectionRates(t *testing.T) {
	for _, r := range []*rawClient{
		quotaNode(t, quota.IP, quota.Connection, 5, nil),
		quotaNode(t, quota.IP, quota.Connection, 1000, map[string]string{"max.connection.creation.rate": "5"}),
	} {
		served := 0
		for range quotaRun / (50 * time.Millisecond) {
			r.cluster.probe(func(p *probe) {
				served++
				p.socket.Close()
			})
			r.cluster.RunFor(50 * time.Millisecond)
		}
		checkRate(t, served, 5)
	}
}

func TestConnectionsPerAddress(t *testing.T) {
	c := quotaNode(t, quota.IP, quota.Connection, 1000, map[string]string{"max.connections.per.ip": "3"}).cluster
	for range 2 { // the second round finds the places free again
		var open []*probe
		for range 5 {
			c.probe(func(p *probe) { open = append(open, p) })
		}
		c.RunFor(time.Second)
		if len(open) != 2 {
			t.Fatalf("%d connections beside the first", len(open))
		}
		for _, p := range open {
			p.socket.Close()
		}
		c.RunFor(time.Second)
	}
}
