package ask

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// desk is the context, the mailbox and the clock of one actor.
type desk struct {
	actor.Context
	box     *Box
	system  *actor.ActorSystem
	self    *actor.PID
	current any
	inbox   []any
	sent    []any
	now     time.Duration
	timers  []*alarm
}

type alarm struct {
	at   time.Duration
	fire func()
}

type question struct{ message.ReplyTo }

type answer struct{ message.Answered }

var elsewhere = actor.NewPID("here", "other")

func newDesk(t *testing.T) *desk {
	d := &desk{system: actor.NewActorSystem()}
	t.Cleanup(d.system.Shutdown)
	d.self, _ = d.system.ProcessRegistry.Add(inbox{d}, "asker")
	d.box = New(d, func() *actor.PID { return elsewhere })
	d.receive(&actor.Started{})
	return d
}

type inbox struct{ d *desk }

func (i inbox) SendUserMessage(_ *actor.PID, m any) { i.d.inbox = append(i.d.inbox, m) }
func (inbox) SendSystemMessage(*actor.PID, any)     {}
func (inbox) Stop(*actor.PID)                       {}

func (d *desk) Message() any                    { return d.current }
func (d *desk) Self() *actor.PID                { return d.self }
func (d *desk) ActorSystem() *actor.ActorSystem { return d.system }
func (d *desk) Send(_ *actor.PID, m any)        { d.sent = append(d.sent, m) }
func (d *desk) Now() time.Time                  { return time.Unix(1000, 0).Add(d.now) }
func (d *desk) Monotonic() time.Duration        { return d.now }

func (d *desk) After(wait time.Duration, f func()) func() {
	a := &alarm{d.now + wait, f}
	d.timers = append(d.timers, a)
	return func() { d.timers = slices.DeleteFunc(d.timers, func(x *alarm) bool { return x == a }) }
}

// pass fires the timers that are due. Their messages wait in the inbox.
func (d *desk) pass(elapsed time.Duration) {
	d.now += elapsed
	d.timers = slices.DeleteFunc(d.timers, func(a *alarm) bool {
		if a.at <= d.now {
			a.fire()
		}
		return a.at <= d.now
	})
}

func (d *desk) receive(m any) bool {
	d.current = m
	return d.box.Receive(d)
}

func (d *desk) drain() {
	for len(d.inbox) > 0 {
		m := d.inbox[0]
		d.inbox = d.inbox[1:]
		d.receive(m)
	}
}

func newQuestion(to message.ReplyTo) *question { return &question{to} }

func answerTo(q any) *answer { return &answer{message.Answered{Token: q.(*question).Token}} }

// Replies, also doubled and late, race with timers, Cancel, Abort and Close.
func TestExactlyOneResult(t *testing.T) {
	type request struct {
		scope    *Box
		handle   Handle
		deadline time.Duration
		canceled bool
		results  int
	}
	errDropped := errors.New("dropped")
	for seed := range uint64(100) {
		r, d := rand.New(rand.NewPCG(seed, 1)), newDesk(t)
		scopes := []*Box{d.box, d.box.Scope(), d.box.Scope()}
		var all []*request
		for range 200 {
			scope := scopes[r.IntN(len(scopes))]
			switch n := r.IntN(100); {
			case n < 30 || len(d.sent) == 0:
				timeout := time.Duration(1 + r.IntN(20))
				q := &request{scope: scope, deadline: d.now + timeout, canceled: scope.closed}
				q.handle = For(scope, elsewhere, timeout, newQuestion, func(a *answer, err error) {
					q.results++
					early := errors.Is(err, ErrTimeout) && d.now < q.deadline
					if q.canceled || early || (a == nil) == (err == nil) || q.handle.Pending() {
						t.Fatalf("seed %d: %+v got %v, %v at %d", seed, q, a, err, d.now)
					}
				})
				all = append(all, q)
			case n < 55:
				d.inbox = append(d.inbox, answerTo(d.sent[r.IntN(len(d.sent))]))
			case n < 70:
				d.pass(time.Duration(r.IntN(5)))
			case n < 85:
				d.drain()
			case n < 95:
				q := all[r.IntN(len(all))]
				q.handle.Cancel()
				q.canceled = q.results == 0
			case n < 99:
				scope.Abort(errDropped)
			case scope != d.box:
				scope.Close()
				for _, q := range all {
					q.canceled = q.results == 0 && (q.canceled || q.scope == scope)
				}
			}
		}
		d.pass(time.Hour)
		d.drain()
		for _, q := range all {
			if q.results > 1 || q.canceled != (q.results == 0) {
				t.Fatalf("seed %d: %+v", seed, q)
			}
		}
		if len(d.box.open) != 0 {
			t.Fatalf("seed %d: %d entries are left", seed, len(d.box.open))
		}
	}
}

func TestReplyStopsTheTimer(t *testing.T) {
	d := newDesk(t)
	For(d.box, elsewhere, time.Hour, newQuestion, func(*answer, error) {})
	if !d.receive(answerTo(d.sent[0])) || len(d.timers) != 0 {
		t.Fatalf("%d timers are left", len(d.timers))
	}
}

func TestRepliesWithOtherTokensAreLeftToTheActor(t *testing.T) {
	if newDesk(t).receive(&answer{message.Answered{Token: 1}}) {
		t.Fatal("the Box took the reply")
	}
}

func TestAbortEndsRequestsInOrder(t *testing.T) {
	d := newDesk(t)
	scope, errDropped := d.box.Scope(), errors.New("dropped")
	other := For(d.box, elsewhere, NoDeadline, newQuestion, func(*answer, error) {})
	timer := scope.After(time.Second, func() {})
	var order []int
	var retry Handle
	for i := range 50 {
		For(scope, elsewhere, NoDeadline, newQuestion, func(_ *answer, err error) {
			if errors.Is(err, errDropped) {
				order = append(order, i)
			}
			retry = For(scope, elsewhere, NoDeadline, newQuestion, func(*answer, error) {})
		})
	}
	scope.Abort(errDropped)
	if len(order) != 50 || !slices.IsSorted(order) {
		t.Errorf("ended in the order %v", order)
	}
	if !other.Pending() || !timer.Pending() || !retry.Pending() {
		t.Error("Abort ended a timer, a retry, or a request of another scope")
	}
}

func TestMissingActorFailsLater(t *testing.T) {
	d := newDesk(t)
	var got error
	For(d.box, nil, time.Hour, newQuestion, func(_ *answer, err error) { got = err })
	if got != nil {
		t.Fatal("the callback ran inside For")
	}
	d.pass(0)
	d.drain()
	if !errors.Is(got, ErrNoActor) || len(d.sent) != 0 {
		t.Fatalf("got %v, sent %v", got, d.sent)
	}
}

func TestCloseEndsTicksAndPosts(t *testing.T) {
	d := newDesk(t)
	scope, calls := d.box.Scope(), 0
	scope.Every(time.Second, func() { calls++ })
	for range 3 {
		scope.Post(func() { calls++ })
		d.pass(time.Second)
		d.drain()
	}
	scope.Post(func() { calls++ })
	d.pass(time.Second)
	scope.Close()
	d.drain()
	if calls != 6 || len(d.timers) != 0 {
		t.Fatalf("%d calls, %d timers", calls, len(d.timers))
	}
}

func TestPropose(t *testing.T) {
	for _, c := range []struct {
		name  string
		reply *message.MetaCommandReply
		body  string
		err   error
	}{
		{"applied", &message.MetaCommandReply{Body: []byte("7")}, "7", nil},
		{"refused", &message.MetaCommandReply{Reason: kerror.NotController}, "", kerr.NotController},
		{"unanswered", nil, "", kerr.RequestTimedOut},
	} {
		d, results := newDesk(t), 0
		Propose(d.box, message.CmdBarrier, 5, time.Second, func(body json.RawMessage, err error) {
			results++
			if string(body) != c.body || !errors.Is(err, c.err) {
				t.Errorf("%s: got %q, %v", c.name, body, err)
			}
		})
		command := d.sent[0].(*message.MetaCommand)
		if string(command.Body) != "5" || !command.Deadline.Equal(d.Now().Add(time.Second)) {
			t.Errorf("%s: sent %+v", c.name, command)
		}
		if c.reply != nil {
			c.reply.Token = command.Token
			d.receive(c.reply)
		}
		d.pass(time.Second + replyGrace)
		d.drain()
		if results != 1 {
			t.Errorf("%s: %d results", c.name, results)
		}
	}
}

func TestTimeoutIsNotCaughtUp(t *testing.T) {
	d, caught := newDesk(t), true
	d.box.CatchUp(time.Second, func(c bool) { caught = c })
	d.pass(time.Second + replyGrace)
	d.drain()
	if caught {
		t.Fatal("a node without an answer counts as caught up")
	}
}

func TestBackoff(t *testing.T) {
	var b Backoff
	var got []time.Duration
	for range 4 {
		got = append(got, b.Next(3, 10))
	}
	b.Reset()
	if b.Failing() || !slices.Equal(append(got, b.Next(3, 10)), []time.Duration{3, 6, 10, 10, 3}) {
		t.Fatalf("got %v", got)
	}
}
