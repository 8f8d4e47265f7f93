//go:build e2e

package simtest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/message"
)

func ask[Resp kmsg.Response](p *pair, req kmsg.Request) Resp {
	p.t.Helper()
	resp, err := p.here.Await("", req)
	if err != nil {
		p.t.Fatal(err)
	}
	return resp.(Resp)
}

// joinAndLeave waits until a member of the share group "g" is assigned the mirror.
func (p *pair) joinAndLeave() {
	p.t.Helper()
	req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "g", MemberID: "a", SubscribedTopicNames: []string{"t"}}
	p.await("an assignment", func() bool {
		ask[*kmsg.FindCoordinatorResponse](p, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"})
		r := ask[*kmsg.ShareGroupHeartbeatResponse](p, req)
		req.MemberEpoch = r.MemberEpoch
		return r.Assignment != nil && len(r.Assignment.TopicPartitions) > 0
	})
	req.MemberEpoch = -1
	ask[*kmsg.ShareGroupHeartbeatResponse](p, req)
}

func (p *pair) wantShareStart(want int64) {
	p.t.Helper()
	r := ask[*kmsg.DescribeShareGroupOffsetsResponse](p, &kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g",
			Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}}}})
	if got := r.Groups[0].Topics[0].Partitions[0]; got.StartOffset != want || got.ErrorCode != 0 {
		p.t.Errorf("%+v, want the start offset %d", got, want)
	}
}

func (p *pair) setShareStart(offset int64) {
	p.t.Helper()
	ask[*kmsg.AlterShareGroupOffsetsResponse](p, &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g",
		Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t",
			Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}}}})
	p.wantShareStart(offset)
}

// TestShareStateEndsWithItsMirror: the next copy has the same topic id.
func TestShareStateEndsWithItsMirror(t *testing.T) {
	for name, missed := range map[string]bool{"the group is told": false, "its coordinator has no leader": true} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, 1, nil)
			p.write(0, "a", "b", "c")
			p.link(0)
			p.awaitEqual(0)
			p.joinAndLeave()
			p.joinAndLeave()
			p.setShareStart(3)
			p.restart(p.target)
			p.wantShareStart(3)

			node := p.target.Nodes[0].Handle.Node
			old := node.View.Image().Topics["t"].StoredAs()
			if missed {
				for _, x := range node.View.Image().Topics[group.TopicName].Partitions {
					node.Runtime.System.Root.Send(node.Groups, &message.CoordinatorElected{Partition: x.Index, Group: x.Group,
						Epoch: node.View.Leader(x.Group).Epoch()})
				}
			}
			ask[*kmsg.DeleteTopicsResponse](p, &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 5000})
			p.await("a new mirror", func() bool {
				topic := node.View.Image().Topics["t"]
				return topic != nil && topic.StoredAs() != old
			})
			p.RunFor(time.Second)
			p.restart(p.target)
			p.wantShareStart(-1)
			all := ask[*kmsg.DescribeShareGroupOffsetsResponse](p, &kmsg.DescribeShareGroupOffsetsRequest{
				Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}}).Groups[0]
			if all.ErrorCode != 0 || len(all.Topics) > 0 {
				t.Errorf("the group still has %+v", all)
			}
			ask[*kmsg.DeleteGroupsResponse](p, &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{"g"}})
			p.joinAndLeave() // at a lower epoch than the old state has
			p.setShareStart(1)
		})
	}
}
