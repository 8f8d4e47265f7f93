package connection

import (
	"slices"
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/api"
	"chronik/actors/message"
)

func TestQuestionsStayBoundedBehindAnOldOne(t *testing.T) {
	var q questions
	then := api.OnReply[message.Reply](func(message.Reply, bool) {})
	old := q.add(time.Hour, then)
	allocations := testing.AllocsPerRun(1000, func() {
		if token := q.add(time.Second, then); q.take(token) == nil || q.take(token) != nil {
			t.Fatal("a question must be taken exactly once")
		}
	})
	if allocations > 0 || len(q.list) > 2 || q.take(old) == nil {
		t.Errorf("%v allocations, %d in the list", allocations, len(q.list))
	}
}

func TestQuestionsExpireAtTheirOwnDeadlines(t *testing.T) {
	s := stage.New(t, 1)
	s.Node.Runtime = &actors.Runtime{System: s.ActorSystem()}
	c := &Connection{node: s.Node, self: s.Self(), ctx: s}
	var expired []time.Duration
	ask := func(d time.Duration) uint64 {
		then := api.OnReply[message.Reply](func(message.Reply, bool) { expired = append(expired, d, s.Passed) })
		return c.Ask(s.Self(), d, func(message.ReplyTo) any { return nil }, then)
	}
	ask(5)
	c.Forget(ask(1))
	ask(2)
	ask(7)
	for s.Passed = range time.Duration(10) {
		c.woken()
	}
	if !slices.Equal(expired, []time.Duration{2, 2, 5, 5, 7, 7}) {
		t.Errorf("timeouts and when they ended: %v", expired)
	}
}
