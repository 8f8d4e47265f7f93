package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// askOthersAfter is how long one node has to describe the quorum, before all are asked.
const askOthersAfter = time.Second

type quorumState = kmsg.DescribeQuorumResponseTopicPartition

// describeQuorum returns the metadata leader's view of its quorum. Every broker passes the request on, so one that
// hangs or advertises an unreachable address does not pass for a lost quorum. An error is that of the node which the
// client chose.
func (c *Client) describeQuorum(ctx context.Context) (*quorumState, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan *quorumState, 1)
	others := time.AfterFunc(askOthersAfter, func() {
		for _, broker := range slices.Concat(c.kafka.DiscoveredBrokers(), c.kafka.SeedBrokers()) {
			go func() {
				if state, err := quorumAt(ctx, broker); err == nil {
					select {
					case found <- state:
						cancel()
					default:
					}
				}
			}()
		}
	})
	defer others.Stop()
	state, err := quorumAt(ctx, c.toCluster())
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
