package throttle

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/config"
	"chronik/protocol/quota"
)

// rig is a node with quotas, and its clock.
type rig struct {
	env.Clock
	now      time.Duration
	settings *config.Broker
	view     *cluster.View
	shared   *Shared
}

func newRig(set quota.Set) *rig {
	r := &rig{now: time.Hour, settings: config.Default(), view: cluster.NewView(1, nil), shared: NewShared(metrics.NewSet())}
	r.publish(set)
	return r
}

func (r *rig) Monotonic() time.Duration { return r.now }

func (r *rig) publish(set quota.Set) {
	im := *r.view.Image()
	im.Index, im.Access = im.Index+1, &cluster.Access{Quotas: set}
	r.view.Publish(&im)
}

func (r *rig) connect() *Client {
	return r.shared.NewClient(func() *config.Broker { return r.settings }, r.view, r)
}

func perUser(key string, rate float64) quota.Set {
	return quota.Set{{User: quota.Default}: {key: rate}}
}

func TestConnectionsOfAUserShareTheRate(t *testing.T) {
	t.Parallel()
	r, random := newRig(perUser(quota.Produce, 1000)), rand.New(rand.NewPCG(1, 2))
	clients, sent := []*Client{r.connect(), r.connect(), r.connect()}, 0
	for end := r.now + 1000*time.Second; r.now < end; r.now += 50 * time.Millisecond {
		if c, size := clients[random.IntN(len(clients))], random.IntN(2000); c.Muted() == 0 {
			c.Find("User:a", "").ChargeProduced(size)
			sent += size
		}
	}
	if sent < 980_000 || sent > 1_020_000 {
		t.Errorf("%d bytes in 1000 seconds", sent)
	}
}

func TestQuotasFollowImageAndPrincipal(t *testing.T) {
	t.Parallel()
	r := newRig(perUser(quota.Consume, 100))
	c := r.connect()
	q := c.Find("User:a", "")
	q.ChargeConsumed(1 << 20)
	if !q.OverConsumeQuota() || q.ThrottleMillis() == 0 || q.FetchLimit(1<<20) > 2000 || c.Find("User:a", "") != q {
		t.Errorf("over the quota: %+v", q)
	}
	if c.Find("User:b", "").OverConsumeQuota() {
		t.Error("another user is throttled")
	}
	for _, set := range []quota.Set{perUser(quota.Produce, 1), nil} {
		r.publish(set)
		if got := c.Find("User:b", "").FetchLimit(1 << 20); got != 1<<20 {
			t.Errorf("with %v, a fetch is limited to %d", set, got)
		}
	}
}

func TestOnlyKeptMutationsAreCharged(t *testing.T) {
	t.Parallel()
	for _, keep := range []bool{false, true} {
		c := newRig(perUser(quota.Mutation, 1)).connect()
		m := c.Find("User:a", "").BeginMutations()
		if !m.Admit("large", 1000, true) || m.Admit("strict", 1, true) || !m.Admit("lenient", 1, false) {
			t.Error("only the strict request should be refused")
		}
		if keep {
			m.Keep("large")
		}
		m.Settle()
		if c.Muted() > 0 != keep {
			t.Errorf("keep=%v: muted for %v", keep, c.Muted())
		}
	}
}

func TestConnectionsPerAddress(t *testing.T) {
	t.Parallel()
	r := newRig(nil)
	r.settings.Access.ConnectionsPerIP = 1
	first, second := r.connect(), r.connect()
	if first.Admit("192.0.2.1", "A") != nil || second.Admit("192.0.2.1", "A") == nil || r.connect().Admit("192.0.2.2", "A") != nil {
		t.Fatal("only the second connection of an address should be refused")
	}
	for _, c := range []*Client{first, second, second} {
		c.Leave()
	}
	if r.connect().Admit("192.0.2.1", "A") != nil || r.connect().Admit("192.0.2.1", "A") == nil {
		t.Error("after both left, there should be room for exactly one")
	}
}

func TestConnectionRateOfOneListener(t *testing.T) {
	t.Parallel()
	r := newRig(nil)
	r.settings, _ = config.EffectiveBroker(nil, nil, map[string]string{"max.connection.creation.rate": "30",
		"listener.name.a.max.connection.creation.rate": "1", "listener.name.b.max.connection.creation.rate": "1"})
	var err error
	for range 1000 {
		err = r.connect().Admit("192.0.2.1", "A")
	}
	if err == nil || r.connect().Admit("192.0.2.1", "B") != nil {
		t.Error("only the flooded listener should refuse connections")
	}
}

func TestWaitingDoesNotExtendARequestPause(t *testing.T) {
	t.Parallel()
	r := newRig(perUser(quota.Request, 0.001))
	c := r.connect()
	q := c.Find("User:a", "")
	r.now += time.Second
	if got := q.ThrottleMillis(); got != 1000 {
		t.Fatalf("throttled for %d ms", got)
	}
	for range 2 {
		r.now += time.Second / 2
		c.BeginTurn()
		c.EndTurn()
	}
	if left := c.Muted(); left > 0 {
		t.Errorf("still muted for %v", left)
	}
}

func TestWorkerTimeThrottlesTheUser(t *testing.T) {
	t.Parallel()
	r := newRig(perUser(quota.Request, 1))
	r.connect().Find("User:a", "").ChargeWorker(time.Second)
	for user, want := range map[string]int32{"User:a": 1000, "User:b": 0} {
		if got := r.connect().Find(user, "").ThrottleMillis(); got != want {
			t.Errorf("%s is throttled for %d ms, want %d", user, got, want)
		}
	}
}
