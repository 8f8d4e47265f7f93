package stage

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

type timer struct {
	due, pause time.Duration
	fire       func()
}

// After implements env.Clock. The timer fires only in Pass.
func (s *Stage) After(d time.Duration, f func()) func() {
	t := &timer{s.Passed + d, d, f}
	s.Pauses, s.timers = append(s.Pauses, d), append(s.timers, t)
	slices.SortStableFunc(s.timers, func(a, b *timer) int { return cmp.Compare(a.due, b.due) })
	return func() { s.stop(t) }
}

func (s *Stage) stop(t *timer) {
	s.timers = slices.DeleteFunc(s.timers, func(x *timer) bool { return x == t })
	s.Pauses = slices.DeleteFunc(s.Pauses, func(d time.Duration) bool { return d == t.pause })
}

// Pass advances the clock and fires the timers that are due. The actor receives the messages that timers and jobs send it.
func (s *Stage) Pass(to actor.Actor, d time.Duration) {
	s.Passed += d
	for {
		if m := s.inbox.pop(); m != nil {
			s.Hand(to, m)
			continue
		}
		if len(s.timers) == 0 || s.timers[0].due > s.Passed {
			return
		}
		t := s.timers[0]
		s.stop(t)
		t.fire()
	}
}

// inbox queues the messages sent to Self from outside the actor.
type inbox struct {
	mu   sync.Mutex
	mail []any
}

// SendUserMessage implements actor.Process.
func (in *inbox) SendUserMessage(_ *actor.PID, m any) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.mail = append(in.mail, m)
}

// SendSystemMessage implements actor.Process.
func (in *inbox) SendSystemMessage(*actor.PID, any) {}

// Stop implements actor.Process.
func (in *inbox) Stop(*actor.PID) {}

func (in *inbox) pop() (m any) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.mail) > 0 {
		m, in.mail = in.mail[0], in.mail[1:]
	}
	return m
}
