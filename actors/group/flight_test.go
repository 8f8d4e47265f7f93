package group

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/protocol/extension"
)

func (r *rig) flightOf() (f rebalances) {
	r.t.Helper()
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Version, req.Groups = 1, []string{"g"}
	if a := at[*kmsg.ConsumerGroupDescribeResponse](r, r.ask("admin", req)); a.Groups[0].UnknownTags.Len() != 0 {
		r.t.Fatal("who does not ask why is told")
	}
	req = kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Version, req.Groups = 1, []string{"g"}
	req.UnknownTags.Set(extension.GroupWhy.Tag, []byte{})
	a := at[*kmsg.ConsumerGroupDescribeResponse](r, r.ask("admin", req))
	told := false
	a.Groups[0].UnknownTags.Each(func(tag uint32, b []byte) { told = tag == extension.GroupWhy.Tag && json.Unmarshal(b, &f) == nil })
	if !told {
		r.t.Fatalf("%+v", a)
	}
	return f
}

type rebalances struct{ message.Flight }

func (f rebalances) last() message.Episode { return f.Episodes[len(f.Episodes)-1] }

func TestFlightOfAClassicGroup(t *testing.T) {
	r := newRig(t)
	ids, g := r.stableGroup(2)
	f := r.flightOf()
	if e := f.last(); len(f.Episodes) != 1 || !strings.Contains(e.Why, ids[0]+" (c) joined") || e.Epoch != g || e.Members != 2 || e.TookMs < 3000 {
		t.Fatalf("%+v", f)
	}
	r.wait(9 * time.Second)
	r.heartbeatCode(ids[0], g)
	r.wait(2 * time.Second) // the other one is missed
	if e := r.flightOf().last(); e.TookMs != -1 || !strings.Contains(e.Why, ids[1]) || !strings.Contains(e.Why, "session timeout of 10s") {
		t.Fatalf("%+v", e)
	}
	if f := r.flightOf(); len(f.Waiting) != 1 || !strings.Contains(f.Waiting[0], ids[0]+" (c) has not rejoined") {
		t.Fatalf("%+v", f.Waiting)
	}
	j := r.joined(r.ask("c", joinRequest(9, ids[0])))
	r.ask("c", syncRequest(ids[0], j.Generation, ids[0], "x"))
	if f := r.flightOf(); f.last().Members != 1 || f.last().Epoch != j.Generation || len(f.Waiting) != 0 {
		t.Fatalf("%+v", f)
	}
	r.restart()
	if e := r.flightOf().last(); !strings.Contains(e.Why, "session timeout of 10s") || e.Epoch != j.Generation {
		t.Fatalf("%+v", e)
	}
	r.ask("c", leaveRequest(ids[0]))
	if e := r.flightOf().last(); !strings.Contains(e.Why, "left") || e.Members != 0 || e.TookMs < 0 {
		t.Fatalf("%+v", e)
	}
}

func TestFlightOfAConsumerGroup(t *testing.T) {
	r := newRig(t)
	cs := consumers(r, "a", "b")
	settleConsumers(t, cs[0])
	cs[1].beat()
	f := r.flightOf()
	if e := f.last(); !strings.Contains(e.Why, "member b (b) joined") || e.TookMs != -1 || len(f.Waiting) != 2 || !strings.Contains(f.Waiting[1], "other members to revoke") {
		t.Fatalf("%+v", f)
	}
	settleConsumers(t, cs...)
	if e := r.flightOf().last(); e.TookMs < 0 || e.Members != 2 || e.Epoch != cs[0].epoch {
		t.Fatalf("%+v", e)
	}
	// The next coordinator knows it too, but not how long what was under way took.
	cs[1].topics, cs[1].epoch = []string{"u"}, 0
	cs[1].beat()
	r.restart()
	if e := r.flightOf().last(); !strings.Contains(e.Why, "member b (b) joined") || e.TookMs != -1 {
		t.Fatalf("%+v", e)
	}
	cs[0].topics, cs[0].epoch = []string{"u"}, 0
	cs[0].beat()
	r.restart()
	if e := r.flightOf().last(); len(e.Also) != 1 || !strings.Contains(e.Also[0], "member a (a) joined") {
		t.Fatalf("%+v", e)
	}
	settleConsumers(t, cs...)
	r.restart()
	if f := r.flightOf(); f.last().Members != 2 || f.last().TookMs != unknownTook || len(f.Episodes) < 3 {
		t.Fatalf("%+v", f)
	}
	r.wait(46 * time.Second)
	if f := r.flightOf(); !strings.Contains(f.last().Why, "no heartbeat within its session timeout") || f.State != "Empty" {
		t.Fatalf("%+v", f)
	}
	// It is bounded.
	for i := range 3 * maxEpisodes {
		cs[0].epoch = 0
		cs[0].topics = [][]string{{"t"}, {"u"}}[i%2]
		settleConsumers(t, cs[0])
	}
	if f := r.flightOf(); len(f.Episodes) != maxEpisodes || f.Dropped < maxEpisodes {
		t.Fatalf("%d, %d dropped", len(f.Episodes), f.Dropped)
	}
}

func TestFlightOfAShareGroup(t *testing.T) {
	r := newRig(t)
	r.limits.share = share.Limits{MaxSize: 10, Session: 45 * time.Second, InitializeRetry: time.Minute}
	epochs := map[string]int32{}
	beat := func(id string) {
		t.Helper()
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, "g", id, epochs[id]
		if epochs[id] == 0 {
			req.SubscribedTopicNames = []string{"t"}
		}
		a := at[*kmsg.ShareGroupHeartbeatResponse](r, r.ask(id, req))
		if epochs[id] = a.MemberEpoch; a.ErrorCode != 0 {
			t.Fatalf("%+v", a)
		}
	}
	beat("a")
	beat("b")
	if f := r.flightOf(); f.last().TookMs != -1 || !strings.Contains(f.last().Why, "member b (b) joined") || len(f.Waiting) != 1 || !strings.Contains(f.Waiting[0], "member a (a)") {
		t.Fatalf("%+v", f)
	}
	r.restart()
	beat("a")
	if f := r.flightOf(); len(f.Episodes) != 2 || f.last().TookMs < 0 || f.last().Members != 2 || f.Epoch != epochs["a"] || len(f.Waiting) != 0 {
		t.Fatalf("%+v", f)
	}
	r.wait(30 * time.Second)
	beat("a")
	r.wait(20 * time.Second)
	if e := r.flightOf().last(); !strings.Contains(e.Why, "member b (b) sent no heartbeat within its session timeout") {
		t.Fatalf("%+v", e)
	}
	epochs["a"] = share.Leaving
	beat("a")
	if f := r.flightOf(); f.State != "Empty" || f.last().Members != 0 || f.last().TookMs < 0 || !strings.Contains(f.last().Also[0], "member a (a) left") {
		t.Fatalf("%+v", f)
	}
}
