package admin

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// askOthersAfter is how long one node has to describe the quorum, before all are asked.
const askOthersAfter = time.Second

type quorumState = kmsg.DescribeQuorumResponseTopicPartition

// describeQuorum returns the metadata leader's view of its quorum. Any broker forwards the request, so all are tried if the
// first hangs or advertises an unreachable address, which would otherwise look like a lost quorum. If all fail, it returns
// the first broker's error.
func (svc *ClusterService) describeQuorum(ctx context.Context) (*quorumState, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found, asked := make(chan *quorumState, 1), make(chan struct{})
	askAll := sync.OnceFunc(func() {
		defer close(asked)
		brokers := slices.Concat(svc.client.kafka.DiscoveredBrokers(), svc.client.kafka.SeedBrokers())
		parallel(len(brokers), len(brokers), func(i int) {
			if state, err := quorumAt(ctx, brokers[i]); err == nil {
				select {
				case found <- state:
					cancel()
				default:
				}
			}
		})
	})
	others := time.AfterFunc(askOthersAfter, askAll)
	defer others.Stop()
	state, err := quorumAt(ctx, svc.client.toCluster())
	if _, answered := errors.AsType[*kerr.Error](err); err != nil && !answered {
		go askAll() // a handshake with a node that hangs ignores ctx
		select {
		case <-asked:
		case <-ctx.Done():
		}
	}
	select {
	case state = <-found:
		return state, nil
	default:
		return state, err
	}
}

func quorumAt(ctx context.Context, to kmsg.Requestor) (*quorumState, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: MetaTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	r, err := req.RequestWith(ctx, to)
	switch {
	case err != nil:
		return nil, err
	case r.ErrorCode != 0:
		return nil, responseError(r.ErrorCode, r.ErrorMessage)
	case len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1:
		return nil, errors.New("the response does not include " + MetaTopic)
	}
	state := &r.Topics[0].Partitions[0]
	return state, responseError(state.ErrorCode, state.ErrorMessage)
}
