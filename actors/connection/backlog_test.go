package connection

import (
	"testing"
	"time"

	"chronik/actors/actortest/stage"
)

// TestOneUserLeavesBacklog: one user offers far more than the disk writes, on new connections, and always asks first.
func TestOneUserLeavesBacklog(t *testing.T) {
	const rounds, size = 1000, 1 << 20
	for _, x := range []struct{ withoutAcks, alone bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		s, shared := stage.New(t, 1), &Shared{}
		backlog := &s.Node.Backlog
		s.Node.Budget.Bytes, backlog.Limit = 256<<20, 32<<20
		backlog.Writing.Store(true)
		waiting := &backlog.Bytes
		if x.withoutAcks {
			waiting = &backlog.Unlogged
		}
		produce := func(user string, size int) bool {
			shared.byUser.Add(user, 1)
			c := &Connection{node: s.Node, shared: shared, user: user}
			ok := c.admitProduce(size, x.withoutAcks) && backlog.Unlogged.Load() < s.Node.Budget.Requests()
			if ok {
				waiting.Add(int64(size))
			}
			return ok
		}
		greedy, modest := 0, 0
		for range rounds {
			s.Passed += 10 * time.Millisecond
			waiting.Store(max(waiting.Load()-size, 0))
			for i := 0; i < 5 && produce("greedy", size); i++ {
				greedy++
			}
			if !x.alone && produce("modest", 1000) {
				modest++
			}
		}
		full := backlog.Full() || backlog.Unlogged.Load() >= s.Node.Budget.Requests()
		if greedy < rounds || full != x.alone || (!x.alone && modest != rounds) {
			t.Errorf("%+v: took %d large and %d small requests; full: %v", x, greedy, modest, full)
		}
	}
}
