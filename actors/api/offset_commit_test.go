package api

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/pace"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// TestOffsetsOfManyTopics: merging the responses for very many topics, from this node and from the
// coordinator, takes little time.
func TestOffsetsOfManyTopics(t *testing.T) {
	const many = 100_000
	commit, forget := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewPtrOffsetDeleteRequest()
	commit.Group, forget.Group = "g", "g"
	for i := range 2 * many {
		name := "t"
		if i < many {
			name = strconv.Itoa(i) // there is none
		}
		commit.Topics = append(commit.Topics, kmsg.OffsetCommitRequestTopic{Topic: name, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)})
		forget.Topics = append(forget.Topics, kmsg.OffsetDeleteRequestTopic{Topic: name, Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)})
	}
	for version, req := range map[int16]kmsg.Request{9: commit, 0: forget} {
		d := newDesk(t)
		d.Node.Groups = actor.NewPID("here", "groups")
		pace.Check(t, fmt.Sprintf("%T", req), 10_000_000, func() {
			d.request(version, req)
			answer(d, func(q *message.GroupCall, to message.Answered) any {
				resp := group.Refuse(q.Request, kerror.None)
				if r, ok := resp.(*kmsg.OffsetDeleteResponse); ok {
					for range many {
						r.Topics = append(r.Topics, kmsg.OffsetDeleteResponseTopic{Topic: "t", Partitions: make([]kmsg.OffsetDeleteResponseTopicPartition, 1)})
					}
				}
				return &message.GroupReply{Answered: to, Response: resp}
			})
		})
		if len(d.answers) != 1 {
			t.Errorf("%T: %d answers", req, len(d.answers))
		}
	}
}
