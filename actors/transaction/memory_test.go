package transaction

import (
	"testing"
	"time"

	"chronik/actors"
	"chronik/actors/node/budget"
	"chronik/protocol/kerror"
)

func TestPartitionsOfTransactionsAreLimited(t *testing.T) {
	node := &actors.Node{Budget: budget.Budget{Bytes: 128 * 20 * partBytes}}
	s := &shard{node: node}
	open := func(id string) *machine {
		m := newMachine(id, func() limits { return limits{memory: memory{node}} })
		m.cur = &facts{parts: map[part]bool{}}
		return m
	}
	add := func(m *machine, n int32, want kerror.Code) {
		t.Helper()
		var parts []part
		for i := range n {
			parts = append(parts, part{"t", i})
		}
		got := kerror.UnknownServerError
		m.add(0, 0, parts, 2, func(code kerror.Code) { got = code })
		s.count(m)
		if m.writing {
			m.appended(time.Time{}, kerror.None)
		}
		if got != want {
			t.Errorf("%d partitions for %s: %v, want %v", n, m.id, got, want)
		}
	}
	a, b := open("a"), open("b")
	add(a, 21, kerror.ConcurrentTransactions)
	add(a, 20, kerror.None)
	add(b, fewParts, kerror.None)
	add(b, fewParts+1, kerror.ConcurrentTransactions)
	add(a, 20, kerror.None) // it has them already
	s.release(a)
	add(b, 20, kerror.None)
}
