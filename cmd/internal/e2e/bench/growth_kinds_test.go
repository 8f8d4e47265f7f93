//go:build e2e

package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// growthKind is one kind of thing that clients create.
type growthKind struct {
	name  string
	usual int
	// share is its kind in chronik_memory_used_bytes, or "".
	share  string
	create func(g *growthNode, n int) error
}

var growthKinds = []growthKind{
	{"partitions", 5000, "partitions", func(g *growthNode, n int) error { return g.createTopics(n/1000, 1000) }},
	{"topics", 500, "partitions", func(g *growthNode, n int) error { return g.createTopics(n, 1) }},
	{"groups", 1000, "groups", (*growthNode).commitOffsets},
	{"members", 1000, "groups", (*growthNode).joinConsumers},
	{"share-groups", 100, "groups", (*growthNode).joinShareGroups},
	{"producer-ids", 10_000, "producers", (*growthNode).produceWithIDs},
	{"transactional-ids", 2000, "transactional_ids", (*growthNode).initTransactionalIDs},
	{"fetch-sessions", 100, "", (*growthNode).openFetchSessions},
}

// growthNode is a server with a topic t of 100 partitions and the internal topics.
type growthNode struct {
	*e2e.Node
	t      *testing.T
	ctx    context.Context
	client *kgo.Client
	topic  [16]byte
}

// inParallel calls f for 0 to n-1, from several clients.
func (g *growthNode) inParallel(n int, f func(cl *kgo.Client, i int) error) error {
	var next atomic.Int64
	var wg sync.WaitGroup
	errs := make([]error, 16)
	for w := range errs {
		cl := e2e.Client(g.t, []string{g.Addr})
		wg.Go(func() {
			defer cl.Close()
			for i := int(next.Add(1)) - 1; i < n && errs[w] == nil; i = int(next.Add(1)) - 1 {
				errs[w] = f(cl, i)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// createTopics creates 1,000 partitions with each request.
func (g *growthNode) createTopics(topics int, partitions int32) error {
	var names []string
	for i := range topics {
		names = append(names, fmt.Sprint("topic-", i))
		if len(names)*int(partitions) < 1000 && i < topics-1 {
			continue
		}
		r, err := kadm.NewClient(g.client).CreateTopics(g.ctx, partitions, 1, nil, names...)
		if err := errors.Join(err, r.Error()); err != nil {
			return err
		}
		names = nil
	}
	return nil
}

// commitOffsets creates groups without members, each with an offset for every partition of t.
func (g *growthNode) commitOffsets(n int) error {
	return g.inParallel(n, func(cl *kgo.Client, i int) error {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group, req.Topics = fmt.Sprint("group-", i), []kmsg.OffsetCommitRequestTopic{{Topic: "t", TopicID: g.topic}}
		for p := range int32(100) {
			offset := kmsg.OffsetCommitRequestTopicPartition{Partition: p}
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, offset)
		}
		r, err := req.RequestWith(g.ctx, cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	})
}

// joinConsumers creates consumer groups of ten members that read t.
func (g *growthNode) joinConsumers(n int) error {
	return g.inParallel(n, func(cl *kgo.Client, i int) error {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Group, req.MemberID = fmt.Sprint("group-", i/10), fmt.Sprint("member-", i)
		req.RebalanceTimeoutMillis = 60_000
		req.SubscribedTopicNames, req.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		r, err := req.RequestWith(g.ctx, cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(r.ErrorCode)
	})
}

// joinShareGroups creates share groups of one member that reads t.
func (g *growthNode) joinShareGroups(n int) error {
	return g.inParallel(n, func(cl *kgo.Client, i int) error {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.GroupID = fmt.Sprint("share-", i)
		req.MemberID = "member"
		req.SubscribedTopicNames = []string{"t"}
		r, err := req.RequestWith(g.ctx, cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(r.ErrorCode)
	})
}

// produceWithIDs writes one record to partition 0 of t for each of n producer ids, in pipelines of 50 requests.
func (g *growthNode) produceWithIDs(n int) error {
	const pipeline = 50
	return g.inParallel((n+pipeline-1)/pipeline, func(cl *kgo.Client, i int) error {
		var wg sync.WaitGroup
		errs := make([]error, min(pipeline, n-i*pipeline))
		for k := range errs {
			wg.Go(func() { errs[k] = g.produceAs(cl, kafka.ProducerID(1_000_000+i*pipeline+k)) })
		}
		wg.Wait()
		return errors.Join(errs...)
	})
}

func (g *growthNode) produceAs(cl *kgo.Client, id kafka.ProducerID) error {
	b := batch.NewBuilder(batch.Params{Producer: &batch.Producer{ID: id}})
	b.Add(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("v"))
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 60_000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", TopicID: g.topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}}}
	r, err := req.RequestWith(g.ctx, cl.SeedBrokers()[0])
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

func (g *growthNode) initTransactionalIDs(n int) error {
	return g.inParallel(n, func(cl *kgo.Client, i int) error {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = kmsg.StringPtr(fmt.Sprint("transaction-", i)), 60_000
		r, err := req.RequestWith(g.ctx, cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(r.ErrorCode)
	})
}

// openFetchSessions opens sessions for all partitions of t, each on a connection that stays open.
func (g *growthNode) openFetchSessions(n int) error {
	for range n {
		cl := e2e.Client(g.t, []string{g.Addr})
		g.t.Cleanup(cl.Close)
		req := kmsg.NewPtrFetchRequest()
		req.SessionEpoch, req.Topics = 0, []kmsg.FetchRequestTopic{{Topic: "t", TopicID: g.topic}}
		for i := range int32(100) {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.PartitionMaxBytes = i, 1<<20
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		}
		r, err := req.RequestWith(g.ctx, cl.SeedBrokers()[0])
		if err != nil {
			return err
		}
		if r.SessionID == 0 {
			return fmt.Errorf("no session: error code %d", r.ErrorCode)
		}
	}
	return nil
}
