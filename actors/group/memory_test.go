package group

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/kerror"
)

func TestAdmissionByUsage(t *testing.T) {
	const limit = 4 << 20
	running, absent := newRig(t), newRig(t)
	ids, generation := running.stableGroup(1)
	_ = running.commitCode(commitRequest(ids[0], generation, "t", 0, 1))
	large := joinRequest(5, ids[0], "range")
	large.Protocols[0].Metadata = make([]byte, 2*smallRequest)
	annotated := commitRequest(ids[0], generation, "t", 0, 2)
	annotated.Topics[0].Partitions[0].Metadata = kmsg.StringPtr(strings.Repeat("x", 1000))
	for name, c := range map[string]struct {
		in          *rig
		request     kmsg.Request
		refusedFrom int // percent of the limit; 0: never
	}{
		"commit to a new group":  {absent, commitRequest("", -1, "t", 0, 1), 75},
		"join a new group":       {absent, joinRequest(5, "", "range"), 75},
		"new consumer group":     {absent, &kmsg.ConsumerGroupHeartbeatRequest{}, 75},
		"new share group":        {absent, &kmsg.ShareGroupHeartbeatRequest{}, 75},
		"new streams group":      {absent, &kmsg.StreamsGroupHeartbeatRequest{}, 75},
		"offsets of a new share": {absent, &kmsg.AlterShareGroupOffsetsRequest{}, 75},
		"read a new group":       {absent, fetchRequest("t"), 0},
		"new member":             {running, joinRequest(5, "", "range"), 100},
		"new offset":             {running, commitRequest(ids[0], generation, "t", 1, 1), 100},
		"new offset, in a transaction": {running, &kmsg.TxnOffsetCommitRequest{
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "u"}}}, 100},
		"large subscription": {running, large, 200},
		"large metadata":     {running, annotated, 200},
		"known offset":       {running, commitRequest(ids[0], generation, "t", 0, 2), 0},
		"known member":       {running, joinRequest(5, ids[0], "range"), 0},
		"heartbeat":          {running, heartbeatRequest(ids[0], generation), 0},
		"leave":              {running, &kmsg.ConsumerGroupHeartbeatRequest{MemberEpoch: -1}, 0},
		"delete":             {running, &kmsg.DeleteGroupsRequest{}, 0},
	} {
		for _, percent := range []int{70, 75, 95, 100, 195, 200, 1000} {
			var meter budget.Meter
			meter.Update(new(int64), int64(limit/100*percent+200))
			x := &call{GroupCall: message.GroupCall{Request: c.request}}
			want := c.refusedFrom == 0 || percent < c.refusedFrom
			if got := c.in.m.admit(x, &meter, limit, 2*limit); got != want || x.answered == got {
				t.Errorf("%s at %d %%: admitted %v, answered %v", name, percent, got, x.answered)
			}
			c.in.m.reply(x, nil)
		}
		if n := c.in.m.reserved; n != 0 {
			t.Errorf("%s: %d bytes stay reserved", name, n)
		}
	}
}

func TestFootprintFollowsTheGroup(t *testing.T) {
	r := newRig(t)
	blank := r.m.bytes()
	ids, generation := r.stableGroup(2)
	members := r.m.bytes()
	for _, p := range []int32{0, 1, 1, 0} {
		if code := r.commitCode(commitRequest(ids[0], generation, "t", p, 1)); code != kerror.None {
			t.Fatal(code)
		}
	}
	c, _ := r.m.offsets.table.get("t", 0)
	want := int64(topicBytes + len("t") + 2*(offsetBytes+len(c.Metadata)))
	if got := r.m.bytes() - members; members < blank+2*memberBytes || got != want {
		t.Errorf("%d bytes for two members, %d for two offsets", members-blank, got)
	}
	r.ask("c", leaveRequest(ids...))
	r.wait(8 * 24 * time.Hour)
	r.m.flight.episodes = nil
	if got := r.m.bytes(); got != blank {
		t.Errorf("%d bytes are left after everything has expired", got-blank)
	}
}

func TestProducersOfGroupsAreLimited(t *testing.T) {
	st := stage.New(t, 5)
	st.Node.Budget = budget.Budget{Bytes: 3 * 10 * (mentionBytes + 2)}
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true}, nil)().(*shard)
	st.Load(s, 7)
	s.groups["gg"] = &entry{}
	refused := func(producer int64) bool {
		st.Hand(s, &message.GroupCall{ReplyTo: message.ReplyTo{PID: st.Self()}, Group: "gg",
			Request: &kmsg.TxnOffsetCommitRequest{ProducerID: producer}})
		return stage.Sent[message.GroupReply](st) != nil
	}
	for producer := range int64(12) {
		if got := refused(producer); got != (producer >= 10) {
			t.Errorf("producer %d: refused %v", producer, got)
		}
	}
	if refused(0) {
		t.Error("a known producer is refused")
	}
	st.Pass(s, 2*forgetMentioned)
	if refused(11) {
		t.Error("producers that were forgotten still count")
	}
}
