//go:build e2e

package console

import (
	"testing"
	"testing/synctest"

	"chronik/actors/node/budget"
)

func TestOneUserLeavesSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Console{requests: make(slots, maxRequests), readers: newReaders(budget.Budget{Bytes: 1 << 30})}
		var calls []*call
		as := func(user string) *call {
			c := &call{ctx: t.Context(), console: s, session: &session{credential: credential{user: user}}}
			calls = append(calls, c)
			return c
		}
		for i := range maxRequests {
			equal(t, "request admitted", as("greedy").take(s.requests) == nil, i < 10)
			equal(t, "read admitted", as("greedy").reserve() == nil, i < 1)
		}
		check(t, as("modest").take(s.requests))
		check(t, as("modest").reserve())
		for _, c := range calls {
			c.finish()
		}
		equal(t, "shares left", len(s.userSlots.shares), 0)
	})
}
