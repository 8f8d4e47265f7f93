package api

import (
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// TestOffsetFetchOfOldClients: version 1 has no error code for the whole group, so each partition gets
// it. Clients would take a missing partition for one without a committed offset.
func TestOffsetFetchOfOldClients(t *testing.T) {
	for version := int16(1); version <= 7; version++ {
		d := newDesk(t)
		d.Node.Groups = actor.NewPID("here", "groups")
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Group, req.Topics = "g", []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0, 1}}}
		d.request(version, req)
		answer(d, func(q *message.GroupCall, to message.Answered) any {
			return &message.GroupReply{Answered: to, Response: group.Refuse(q.Request, kerror.CoordinatorLoadInProgress)}
		})
		resp := kmsg.NewPtrOffsetFetchResponse()
		resp.Version = version
		head := 4 // the correlation id
		if resp.IsFlexible() {
			head++
		}
		if err := resp.ReadFrom(d.answers[0][head:]); err != nil {
			t.Fatal(version, err)
		}
		if version >= 2 {
			if kerror.Code(resp.ErrorCode) != kerror.CoordinatorLoadInProgress {
				t.Errorf("version %d: %+v", version, resp)
			}
			continue
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 2 {
			t.Fatalf("%+v", resp)
		}
		for _, p := range resp.Topics[0].Partitions {
			if p.Offset != -1 || kerror.Code(p.ErrorCode) != kerror.CoordinatorLoadInProgress {
				t.Errorf("%+v", p)
			}
		}
	}
}
