package throttle

import (
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/config"
	"chronik/protocol/quota"
)

// Shared holds the meters of all connections of a node.
type Shared struct {
	meters     quota.Meters
	byAddress  addressCounts
	byListener addressCounts
	throttled  *metrics.Counter
}

// NewShared returns a node's Shared, and registers its metric with set.
func NewShared(set *metrics.Set) *Shared {
	return &Shared{throttled: set.GetOrCreateCounter("chronik_quota_throttles_total")}
}

// Client throttles one connection.
type Client struct {
	shared *Shared
	config func() *config.Broker
	view   *cluster.View
	clock  env.Clock

	quotas     *Quotas       // of the last request; nil if the cluster has none
	mutedUntil time.Duration // monotonic
	served     bool          // a request has started or been answered in this turn
	address    string
	admitted   bool    // address is counted in Shared.byAddress
	listener   *string // counted in Shared.byListener; may be nil
}

// NewClient returns the state of a new connection.
func (s *Shared) NewClient(settings func() *config.Broker, view *cluster.View, clock env.Clock) *Client {
	return &Client{shared: s, config: settings, view: view, clock: clock}
}

// Muted returns for how much longer the connection must not start a request.
func (c *Client) Muted() time.Duration {
	if c.mutedUntil == 0 {
		return 0
	}
	left := c.mutedUntil - c.clock.Monotonic()
	if left <= 0 {
		c.mutedUntil = 0
	}
	return max(left, 0)
}

// Metered reports whether the connection's next request may have a quota.
func (c *Client) Metered() bool {
	if q := c.quotas; q != nil {
		return q.produce.Rate+q.consume.Rate+q.request.Rate+q.mutation.Rate > 0
	}
	return len(c.view.Image().Rules().Quotas) > 0
}

// spend charges an amount to a quota, mutes the connection if that exceeds the limit, and reports whether it did.
func (c *Client) spend(l quota.Limit, amount float64, burst time.Duration) bool {
	if l.Rate == 0 {
		return false
	}
	now := c.clock.Monotonic()
	return c.mute(now, c.shared.meters.Charge(l, amount, now, burst))
}

func (c *Client) mute(now, pause time.Duration) bool {
	if pause > 0 {
		c.shared.throttled.Inc()
		c.mutedUntil = max(c.mutedUntil, now+pause)
	}
	return pause > 0
}

func (c *Client) burst() time.Duration { return c.config().Access.Window.Burst() }

// BeginTurn and EndTurn enclose the handling of a message by the connection actor, which is the time that
// request_percentage limits.
func (c *Client) BeginTurn() {
	c.served = false
	if c.quotas != nil && c.quotas.request.Rate != 0 {
		c.quotas.since = c.clock.Monotonic()
	}
}

// EndTurn charges the time since BeginTurn, or since it was last called.
func (c *Client) EndTurn() {
	if c.quotas == nil || c.quotas.request.Rate == 0 {
		return
	}
	now := c.clock.Monotonic()
	pause := c.quotas.chargeTime(now-c.quotas.since, now)
	// Other turns, such as that of the timer which ends a pause, would extend the pause without end.
	if c.served {
		c.mute(now, pause)
	}
	c.quotas.since = now
}
