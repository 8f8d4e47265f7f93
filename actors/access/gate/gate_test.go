package gate

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/access/audit"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// rig is a gate's clock and log.
type rig struct {
	env.Clock
	gate   *Gate
	passed time.Duration
	events []audit.Event
}

func (r *rig) Now() time.Time           { return time.UnixMilli(0).Add(r.passed) }
func (r *rig) Monotonic() time.Duration { return time.Second + r.passed }
func (r *rig) Writes() bool             { return true }

func (r *rig) Record(e audit.Event) bool {
	r.events = append(r.events, e)
	return true
}

func newRig(a cluster.Access) *rig {
	r, cfg := &rig{}, config.Default()
	cfg.Access.Authorize, cfg.Access.Policy.SuperUsers = true, []string{"User:root"}
	r.gate = &Gate{func() *config.Broker { return cfg }, cluster.NewView(1, nil), r, r}
	r.gate.View.Confirm(r.Monotonic())
	r.publish(a)
	return r
}

func (r *rig) publish(a cluster.Access) {
	im := *r.gate.View.Image()
	im.Index, im.Access, im.Nodes = im.Index+1, &a, map[kafka.NodeID]*cluster.Node{1: {ID: 1}, 2: {ID: 2}}
	r.gate.View.Publish(&im)
}

var (
	alice = Subject{Principal: "User:alice", Host: "192.0.2.1", Action: "HTTP"}
	read  = On(acl.Topic, acl.Read)
)

func allow(p Permission, name string) acl.ACL {
	return acl.ACL{Resource: p.Resource, Pattern: acl.Literal, Name: name, Principal: alice.Principal, Host: alice.Host,
		Operation: p.Operation, Permission: acl.Allow}
}

func TestAuthorize(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		who    Subject
		topic  string
		passed time.Duration
		want   error
	}{
		"allowed":       {alice, "t", 0, nil},
		"another topic": {alice, "u", 0, ErrDenied},
		"another host":  {Subject{Principal: alice.Principal, Host: "192.0.2.2"}, "t", 0, ErrDenied},
		"stale":         {alice, "t", time.Hour, ErrStale},
		"super user":    {Subject{Principal: "User:root"}, "u", time.Hour, nil},
	} {
		r := newRig(cluster.Access{ACLs: (*acl.Set)(nil).With(allow(read, "t"))})
		r.passed = c.passed
		visible, err := r.gate.Visible(c.who, read, c.topic)
		if visible != (c.want == nil) || err != nil != (c.want == ErrStale) || len(r.events) > 0 {
			t.Errorf("%s: visible %v, %v, events %v", name, visible, err, r.events)
		}
		err = r.gate.Authorize(c.who, read, c.topic)
		if !errors.Is(err, c.want) || len(r.events) == 1 != (c.want == ErrDenied) {
			t.Errorf("%s: %v, events %v", name, err, r.events)
		}
		r.gate.Config().Access.Authorize = false
		if err := r.gate.Authorize(c.who, read, c.topic); err != nil {
			t.Errorf("%s, without an authorizer: %v", name, err)
		}
	}
}

func TestObservation(t *testing.T) {
	t.Parallel()
	r := newRig(cluster.Access{Observed: map[string]int64{alice.Principal: 1000}})
	grant := r.gate.Begin(alice, []Permission{read}, &Cache{})
	for range 3 {
		if !grant.Need(read, "t") || len(r.events) != 1 || r.events[0].Kind != audit.Need {
			t.Fatalf("events %+v", r.events)
		}
	}
	for p, want := range map[Permission]error{read: nil, On(acl.Cluster, acl.Alter): ErrDenied,
		On(acl.User, acl.CreateTokens): ErrDenied} {
		if err := r.gate.Authorize(alice, p, acl.ClusterName); !errors.Is(err, want) {
			t.Errorf("%v: %v", p, err)
		}
	}
	r.passed = time.Second
	if grant.Need(read, "t") {
		t.Error("the observation has not ended")
	}
}

// TestGrantAgreesWithAuthorize: the cache changes no decision and no event while ACLs and principals change.
func TestGrantAgreesWithAuthorize(t *testing.T) {
	t.Parallel()
	r := newRig(cluster.Access{})
	random := rand.New(rand.NewPCG(1, 2))
	cache := &Cache{}
	who := alice
	declared := []Permission{read, createTopic, On(acl.Group, acl.Read)}
	names := []string{"a", "A", "b", strings.Repeat("n", maxCachedName+1)} // the first two share a slot
	draw := func() (Permission, string) {
		return declared[random.IntN(len(declared))], names[random.IntN(len(names))]
	}
	for step := range 5000 {
		switch random.IntN(30) {
		case 0:
			r.publish(cluster.Access{ACLs: (*acl.Set)(nil).With(allow(draw()), allow(draw()), allow(draw()))})
		case 1:
			who.Principal = []string{alice.Principal, "User:bob", "User:root"}[random.IntN(3)]
		}
		p, name := draw()
		r.events = nil
		grant := r.gate.Begin(who, declared, cache)
		got, want := grant.Need(p, name), r.gate.Authorize(who, p, name) == nil
		if got != want || (got && len(r.events) > 0) || (!got && (len(r.events) != 2 || r.events[0] != r.events[1])) {
			t.Fatalf("step %d, %v %q: %v, want %v; events %+v", step, p, name, got, want, r.events)
		}
	}
}

func TestUndeclaredPermissionPanics(t *testing.T) {
	t.Parallel()
	defer func() {
		if text, _ := recover().(string); !strings.HasPrefix(text, "BUG:") {
			t.Errorf("panic %q", text)
		}
	}()
	grant := newRig(cluster.Access{}).gate.Begin(alice, []Permission{read}, &Cache{})
	grant.Need(createTopic, "t")
}

func TestUnlistedCommandIsRecordedWithoutItsBody(t *testing.T) {
	t.Parallel()
	r := newRig(cluster.Access{})
	r.gate.Recorder(alice).Command("new", "secret", nil, audit.OK)
	want := audit.Event{Kind: audit.Change, Principal: alice.Principal, Host: alice.Host, Action: "new", Outcome: audit.OK}
	if !slices.Equal(r.events, []audit.Event{want}) {
		t.Errorf("%+v", r.events)
	}
}

func TestRangesMatchFromLevel4(t *testing.T) {
	t.Parallel()
	for host, matches := range map[string]bool{"192.0.2.0/24": true, "192.0.2.128/25": false, "::/0": false} {
		for _, level := range []cluster.FeatureLevel{cluster.Level3, cluster.Level4} {
			a := allow(read, "t")
			a.Host = host
			r := newRig(cluster.Access{ACLs: (*acl.Set)(nil).With(a)})
			r.gate.View.Image().Levels = map[string]int16{cluster.ChronikVersion: int16(level)}
			if err := r.gate.Authorize(alice, read, "t"); (err == nil) != (matches && level == cluster.Level4) {
				t.Errorf("%s at level %d: %v", host, level, err)
			}
		}
	}
}
