package api

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/quota"
	"chronik/wal"
)

// As in Apache Kafka (KIP-219), a client over its quota gets its response at once, with the time for which it
// should pause, and its connection starts no further request for that long.

// clientQuotas are the limits of a connection, for one image, principal and client id.
type clientQuotas struct {
	index                               wal.Index
	principal, clientID                 string
	produce, consume, request, mutation quota.Limit
	since                               time.Duration // the actor's time is charged up to here; monotonic
}

// Muted returns for how much longer the connection must not start a request.
func (c *Client) Muted() time.Duration {
	if c.mutedUntil == 0 {
		return 0
	}
	left := c.mutedUntil - c.Node.Env.Clock.Monotonic()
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
	return len(c.Node.View.Image().Rules().Quotas) > 0
}

// spend books an amount, mutes the connection if that exceeds the limit, and reports whether it did.
func (c *Client) spend(l quota.Limit, amount float64, burst time.Duration) bool {
	if l.Rate == 0 {
		return false
	}
	now := c.Node.Env.Clock.Monotonic()
	return c.mute(now, c.Shared.meters.Charge(l, amount, now, burst))
}

func (c *Client) mute(now, pause time.Duration) bool {
	if pause > 0 {
		c.Shared.throttled.Inc()
		c.mutedUntil = max(c.mutedUntil, now+pause)
	}
	return pause > 0
}

func (c *Client) burst() time.Duration { return c.Node.Config().Access.Window.Burst() }

// BeginTurn and EndTurn enclose the handling of a message by the connection actor, which is the time that
// request_percentage limits.
func (c *Client) BeginTurn() {
	if c != nil && c.quotas != nil && c.quotas.request.Rate != 0 {
		c.quotas.since = c.Node.Env.Clock.Monotonic()
	}
}

// EndTurn charges the time since BeginTurn, or since it was last called.
func (c *Client) EndTurn() {
	if c == nil || c.quotas == nil || c.quotas.request.Rate == 0 {
		return
	}
	now := c.Node.Env.Clock.Monotonic()
	// As in Apache Kafka, a pause lasts at most one window, and time is forgotten after all windows: it may have been
	// a stall of the node.
	l, w, meters := c.quotas.request, c.Node.Config().Access.Window, &c.Shared.meters
	debt := meters.Charge(l, 100*(now-c.quotas.since).Seconds(), now, w.Burst())
	if excess := debt - time.Duration(w.Count)*w.Size; excess > 0 {
		meters.Charge(l, -excess.Seconds()*l.Rate, now, w.Burst())
	}
	c.mute(now, min(debt, w.Size))
	c.quotas.since = now
}

// meter finds the call's quotas, and charges what is known before the handler runs. Requests that are then
// denied count, too.
func (c *Call) meter() {
	im, cl := c.Image(), c.Client
	set := im.Rules().Quotas
	if len(set) == 0 {
		cl.quotas = nil
		return
	}
	if q := cl.quotas; q == nil || q.index != im.Index || q.principal != cl.Principal || q.clientID != c.Header.ClientID {
		cl.EndTurn()
		_, user, _ := strings.Cut(cl.Principal, ":")
		find := func(key string) quota.Limit { return set.Find(key, user, c.Header.ClientID) }
		cl.quotas = &clientQuotas{im.Index, cl.Principal, c.Header.ClientID, find(quota.Produce), find(quota.Consume),
			find(quota.Request), find(quota.Mutation), c.Monotonic()}
	}
	c.quotas = cl.quotas
	switch req := c.Request.(type) {
	case *kmsg.ProduceRequest:
		cl.spend(c.quotas.produce, float64(c.Size), cl.burst())
	case *kmsg.FetchRequest:
		req.MaxBytes = c.fetchLimit(req.MaxBytes)
	case *kmsg.ShareFetchRequest:
		req.MaxBytes = c.fetchLimit(req.MaxBytes)
		amend(c, c.chargeShared)
	}
}

// fetchLimit keeps one response from exceeding what the quota allows in a whole window.
func (c *Call) fetchLimit(asked int32) int32 {
	if rate := c.quotas.consume.Rate; rate > 0 {
		return int32(min(float64(asked), rate*c.Client.burst().Seconds()))
	}
	return asked
}

// overConsumeQuota reports whether a fetch must return no records. Muting alone would let a client with many
// connections have a response on each.
func (c *Call) overConsumeQuota() bool {
	return c.quotas != nil && c.Client.spend(c.quotas.consume, 0, c.Client.burst())
}

func (c *Call) chargeConsumed(bytes int) {
	if c.quotas != nil && bytes > 0 {
		c.Client.spend(c.quotas.consume, float64(bytes), c.Client.burst())
	}
}

func (c *Call) chargeShared(resp *kmsg.ShareFetchResponse) {
	size := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			size += len(p.Records)
		}
	}
	c.chargeConsumed(size)
}

// throttleMillis returns the value for the response's throttle time.
func (c *Call) throttleMillis() int32 {
	if c.quotas == nil {
		return 0
	}
	c.Client.EndTurn()
	return int32((c.Client.Muted() + time.Millisecond - 1) / time.Millisecond)
}
