package budget

import (
	"sync"
	"sync/atomic"
)

// shareRatio caps a user at seven times the amount that remains free, which is 7/8 of what other users do not hold.
const shareRatio = 7

// Share returns how much more a user may take under the 7/8 cap, given the free amount and the amount that the user
// holds.
func Share(free, held int64) int64 {
	return min(free, (shareRatio*free-held+shareRatio)/(shareRatio+1))
}

// Reserve returns the headroom to add to a limit so that a single user, capped at 7/8, can still use the whole limit.
func Reserve(limit int64) int64 { return limit / shareRatio }

// Fits reports whether a user may add n, where used is the total usage and held the user's part of it. Anything within
// the limit fits. Beyond it, a user other than "" may take its Share of the limit plus the Reserve.
func Fits(user string, n, held, used, limit int64) bool {
	return used+n <= limit || (user != "" && n <= Share(limit+Reserve(limit)-used, held))
}

// Pool counts a resource in total and by user, so that no user can exhaust it for the others. The user "" has no share
// and may take everything: it stands for the node itself, and for all clients of a node that authenticates none.
//
// A Pool is safe for concurrent use. Checking and adding are two steps, so a share can be exceeded by the amount that is
// admitted concurrently.
type Pool struct {
	total  atomic.Int64
	mu     sync.Mutex
	byUser map[string]int64
}

// Load returns what all users hold.
func (p *Pool) Load() int64 { return p.total.Load() }

// Users returns how many users hold something.
func (p *Pool) Users() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.byUser)
}

// Largest returns the user that holds most, or the zero value.
func (p *Pool) Largest() (most Holder) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for user, held := range p.byUser {
		most = most.OrLarger(Holder{user, held})
	}
	return most
}

// Add changes what a user holds, and returns the new total.
func (p *Pool) Add(user string, n int64) int64 {
	if user != "" && n != 0 {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.byUser == nil {
			p.byUser = map[string]int64{}
		}
		p.byUser[user] += n
		if p.byUser[user] == 0 {
			delete(p.byUser, user)
		}
	}
	return p.total.Add(n)
}

// Room returns how much more a user may take under a limit; it may be negative. Some pools admit one item of any size. If
// such an item puts another user above its share, the excess is ignored, or it would lock everyone else out.
func (p *Pool) Room(user string, limit int64) int64 {
	if user == "" {
		return limit - p.Load()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	free, reserve := limit-p.Load(), limit/(shareRatio+1)
	if free < reserve {
		var excess int64
		for other, held := range p.byUser {
			if other != user {
				excess = max(excess, held-(limit-reserve))
			}
		}
		free += excess
	}
	return Share(free, p.byUser[user])
}

// Take adds n if it fits the limit and the user's share, and reports whether it did.
func (p *Pool) Take(user string, n, limit int64) bool {
	if n > p.Room(user, limit) {
		return false
	}
	if p.Add(user, n) > limit {
		p.Add(user, -n)
		return false
	}
	return true
}

// Overdraw is like Take, but admits any n as long as the pool and the user have some room, so that large items do not
// starve.
func (p *Pool) Overdraw(user string, n, limit int64) bool {
	if n == 0 {
		return true
	}
	room := p.Room(user, limit)
	if room <= 0 {
		return false
	}
	if p.Add(user, n)-n >= limit && n > room {
		p.Add(user, -n)
		return false
	}
	return true
}
