package throttle

import (
	"strings"
	"time"

	"chronik/protocol/quota"
	"chronik/wal"
)

// Quotas are the limits of a connection, for one image, principal and client id. A nil Quotas limits nothing.
type Quotas struct {
	client                              *Client
	index                               wal.Index
	principal, clientID                 string
	produce, consume, request, mutation quota.Limit
	since                               time.Duration // the actor's time is charged up to here; monotonic
}

// Find returns the quotas of a request, or nil if the cluster has none.
func (c *Client) Find(principal, clientID string) *Quotas {
	im := c.view.Image()
	set := im.Rules().Quotas
	if len(set) == 0 {
		c.quotas = nil
	} else if q := c.quotas; q == nil || q.index != im.Index || q.principal != principal || q.clientID != clientID {
		c.EndTurn()
		_, user, _ := strings.Cut(principal, ":")
		find := func(key string) quota.Limit { return set.Find(key, user, clientID) }
		c.quotas = &Quotas{c, im.Index, principal, clientID, find(quota.Produce), find(quota.Consume),
			find(quota.Request), find(quota.Mutation), c.clock.Monotonic()}
	}
	c.served = true
	return c.quotas
}

// ChargeProduced charges the size of a produce request.
func (q *Quotas) ChargeProduced(size int) {
	if q != nil {
		q.client.spend(q.produce, float64(size), q.client.burst())
	}
}

// ChargeConsumed charges the size of the records in a response.
func (q *Quotas) ChargeConsumed(size int) {
	if q != nil && size > 0 {
		q.client.spend(q.consume, float64(size), q.client.burst())
	}
}

// ChargeWorker charges the time that a worker has spent on a request. Any goroutine may call it; the pause begins
// with the next request or response.
func (q *Quotas) ChargeWorker(spent time.Duration) {
	if q != nil && q.request.Rate != 0 {
		q.chargeTime(spent, q.client.clock.Monotonic())
	}
}

// chargeTime charges time to the request quota and returns the pause that is due. As in Apache Kafka, a pause lasts at
// most one window, and time is forgotten after all windows: it may have been a stall of the node.
func (q *Quotas) chargeTime(spent, now time.Duration) time.Duration {
	l := q.request
	w := q.client.config().Access.Window
	meters := &q.client.shared.meters
	debt := meters.Charge(l, 100*spent.Seconds(), now, w.Burst())
	if excess := debt - time.Duration(w.Count)*w.Size; excess > 0 {
		meters.Charge(l, -excess.Seconds()*l.Rate, now, w.Burst())
	}
	return min(debt, w.Size)
}

// FetchLimit keeps one response from exceeding what the quota allows in a whole window.
func (q *Quotas) FetchLimit(asked int32) int32 {
	if q != nil && q.consume.Rate > 0 {
		return int32(min(float64(asked), q.consume.Rate*q.client.burst().Seconds()))
	}
	return asked
}

// OverConsumeQuota reports whether a fetch must return no records. Muting alone would let a client with many
// connections have a response on each.
func (q *Quotas) OverConsumeQuota() bool {
	return q != nil && q.client.spend(q.consume, 0, q.client.burst())
}

// ThrottleMillis returns the value for the response's throttle time.
func (q *Quotas) ThrottleMillis() int32 {
	if q == nil {
		return 0
	}
	q.client.served = true
	q.client.EndTurn()
	return int32((q.client.Muted() + time.Millisecond - 1) / time.Millisecond)
}
