package console

import (
	"context"
	"sync"
)

// userSlots keeps one user from holding, or queueing for, all slots of a pool.
type userSlots struct {
	mu     sync.Mutex
	shares map[shareKey]*userShare
}

type shareKey struct {
	user string
	pool slots
}

type userShare struct {
	slots
	calls int // that hold a slot or wait for one
}

// enter returns a user's share of a pool, which exists until every caller has left.
func (u *userSlots) enter(key shareKey) slots {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.shares == nil {
		u.shares = map[shareKey]*userShare{}
	}
	if u.shares[key] == nil {
		u.shares[key] = &userShare{slots: make(slots, max(1, cap(key.pool)*7/8))}
	}
	u.shares[key].calls++
	return u.shares[key].slots
}

func (u *userSlots) leave(key shareKey) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.shares[key].calls--
	if u.shares[key].calls == 0 {
		delete(u.shares, key)
	}
}

// awaitTurn holds a slot of the user's share of a pool until the call ends. Without a login, there are no shares.
func (c *call) awaitTurn(ctx context.Context, pool slots) bool {
	if c.session == nil || c.session.user == "" {
		return true
	}
	key := shareKey{c.session.user, pool}
	share := c.console.userSlots.enter(key)
	c.cleanup = append(c.cleanup, func() { c.console.userSlots.leave(key) })
	if !share.acquire(ctx) {
		return false
	}
	c.cleanup = append(c.cleanup, func() { <-share })
	return true
}
