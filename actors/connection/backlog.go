package connection

import (
	"time"

	"chronik/protocol/quota"
)

// admitProduce reports whether the node's backlog allows a produce request now, for both its user and its connection.
func (c *Connection) admitProduce(size int, withoutAcks bool) bool {
	account, limited := c.userThrottle(withoutAcks)
	if !limited {
		return c.mayProduce(size)
	}
	now := c.monotonic()
	if account.Debt(now) > 0 || !c.mayProduce(size) {
		return false
	}
	account.Reserve(float64(size), now)
	return true
}

// userThrottle returns the rate limit that all of the user's connections share while the node's backlog is close to blocking
// all producers. Without it, one user could keep the backlog full by using many connections, or by reconnecting.
func (c *Connection) userThrottle(withoutAcks bool) (account quota.Account, limited bool) {
	backlog := &c.node.Backlog
	scarce := backlog.NearlyFull() || (withoutAcks && backlog.Unlogged.Load() >= c.node.Budget.Requests()/4*3)
	if !scarce || c.shared.byUser.Users() < 2 {
		return account, false
	}
	limit := quota.NewLimit(quota.Produce, quota.Entity{User: quota.PartOf(&c.user)}, trickle)
	return quota.Account{Meters: &c.shared.trickles, Limit: limit, Burst: time.Second}, true
}
