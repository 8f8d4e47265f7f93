package api

import (
	"strconv"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// TestManyGroups: a small request can name millions of groups. Only some are asked about at a time, and
// all are answered.
func TestManyGroups(t *testing.T) {
	d := newDesk(t)
	d.Node.Groups = actor.NewPID("here", "groups")
	req := kmsg.NewPtrDescribeGroupsRequest()
	for i := range 5000 {
		req.Groups = append(req.Groups, strconv.Itoa(i))
	}
	d.request(0, req)
	if n := len(d.asked); n > 1000 {
		t.Errorf("%d groups are asked about at a time", n)
	}
	for len(d.asked) > 0 {
		answer(d, func(q *message.GroupCall, to message.Answered) any {
			return &message.GroupReply{Answered: to, Response: group.Refuse(q.Request, kerror.None)}
		})
	}
	resp := kmsg.NewPtrDescribeGroupsResponse()
	if err := resp.ReadFrom(d.answers[0][4:]); err != nil || len(resp.Groups) != len(req.Groups) || resp.Groups[4999].Group != "4999" {
		t.Errorf("%d groups are answered: %v", len(resp.Groups), err)
	}
}
