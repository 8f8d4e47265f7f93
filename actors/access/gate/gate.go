package gate

import (
	"errors"
	"fmt"

	"chronik/actors"
	"chronik/actors/access/audit"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// The errors of Authorize.
var (
	ErrDenied = errors.New("not authorized")
	ErrStale  = errors.New("this node's ACLs may be out of date, because it has no contact with the metadata leader")
)

// Permission is an operation on a type of resource.
type Permission struct {
	Operation acl.Operation
	Resource  acl.ResourceType
}

// On returns a Permission.
func On(t acl.ResourceType, op acl.Operation) Permission { return Permission{op, t} }

func (p Permission) String() string { return fmt.Sprint(p.Operation, " on ", p.Resource) }

// Subject is who makes a request. Host is an IP address, and Action names the request in the audit log.
type Subject struct {
	Principal, Host, Listener, ClientID, Action string
	// Detail is added to the events of its decisions.
	Detail string
	// Claim is what the login's token says about its groups.
	Claim acl.Claim
}

// Log is the part of audit.Log that a Gate uses.
type Log interface {
	Writes() bool
	Record(audit.Event) bool
}

// Gate authorizes the requests of a node. It has no state of its own.
type Gate struct {
	Config func() *config.Broker
	View   *cluster.View
	Clock  env.Clock
	Log    Log
}

// Of returns the gate of a node that has started.
func Of(node *actors.Node) *Gate { return &Gate{node.Config, node.View, node.Env.Clock, node.Audit} }

// Enforced reports whether the node has an authorizer. Without one, everything is allowed.
func (g *Gate) Enforced() bool { return g.Config().Access.Authorize }

// Granted reports whether a subject has a permission as a super user or by an ACL, and not merely by default.
func (g *Gate) Granted(s Subject, p Permission, name string) bool {
	d := g.decide(g.View.Image(), s, p, name)
	return d.Reason == acl.BySuperUser || (g.Enforced() && d.Allowed && d.Reason == acl.ByACL)
}

// Stale reports whether the node's ACLs are too old to decide about a principal.
func (g *Gate) Stale(principal string) bool {
	a := &g.Config().Access
	return !g.View.Fresh(g.Clock.Monotonic(), a.MaxStaleness) && !a.Policy.Super(principal)
}

// Authorize decides one operation, and records a denial. The error is ErrStale, or wraps ErrDenied.
func (g *Gate) Authorize(s Subject, p Permission, name string) error {
	switch {
	case !g.Enforced():
	case g.Stale(s.Principal):
		return ErrStale
	case !g.need(s, p, name):
		return fmt.Errorf("%w: this needs %v %q", ErrDenied, p, name)
	}
	return nil
}

// Permits is Authorize by the ACLs alone: an observation allows nothing.
func (g *Gate) Permits(s Subject, p Permission, name string) bool {
	if !g.Enforced() {
		return true
	}
	if g.Stale(s.Principal) {
		return false
	}
	allowed, _ := g.decideAndRecord(g.View.Image(), s, p, name, 0)
	return allowed
}

// Visible is Authorize for filtering a listing, and records nothing. The only error is ErrStale.
func (g *Gate) Visible(s Subject, p Permission, name string) (bool, error) {
	switch {
	case !g.Enforced():
		return true, nil
	case g.Stale(s.Principal):
		return false, ErrStale
	}
	return g.sees(s, p, name), nil
}

// TopicAccess returns the callback with which the group coordinator authorizes topics that no request names: those that
// match a regular expression (Describe), and the internal topics of a streams group (Create). It calls creating for each
// creation that it allows.
func (g *Gate) TopicAccess(s Subject, creating func(topic string)) func(acl.Operation, string) bool {
	enforced := g.Enforced()
	return func(op acl.Operation, topic string) bool {
		if op != acl.Create {
			return !enforced || g.sees(s, Permission{op, acl.Topic}, topic)
		}
		allowed := !enforced || g.decide(g.View.Image(), s, createInCluster, acl.ClusterName).Allowed ||
			g.need(s, createTopic, topic)
		if allowed {
			creating(topic)
		}
		return allowed
	}
}

func (g *Gate) need(s Subject, p Permission, name string) bool {
	im := g.View.Image()
	allowed, _ := g.decideAndRecord(im, s, p, name, g.observation(im, s.Principal, p))
	return allowed
}

func (g *Gate) sees(s Subject, p Permission, name string) bool {
	im := g.View.Image()
	return g.decide(im, s, p, name).Allowed || g.observation(im, s.Principal, p) != 0
}

func (g *Gate) decide(im *cluster.Image, s Subject, p Permission, name string) acl.Decision {
	r := acl.Request{Principal: s.Principal, Host: s.Host, Operation: p.Operation, Resource: p.Resource, Name: name}
	policy := g.policy(im, s)
	return policy.Decide(im.Rules().ACLs, r)
}

func (g *Gate) policy(im *cluster.Image, s Subject) acl.Policy {
	return im.Policy(&g.Config().Access, s.Principal, s.Claim)
}

// decideAndRecord evaluates the ACLs and records a denial. During an observation (`acl learn`) it allows the operation
// and records the needed permission instead.
func (g *Gate) decideAndRecord(im *cluster.Image, s Subject, p Permission, name string, observation int64,
) (allowed, recorded bool) {
	d, kind := g.decide(im, s, p, name), audit.Denial
	if observation != 0 {
		kind = audit.Need
	} else if d.Allowed {
		return true, false
	}
	e := s.Event(kind)
	e.Operation = p.Operation
	e.Resource = p.Resource
	e.Name = name
	e.Observation = observation
	e.Outcome = audit.OK
	if !d.Allowed {
		e.Outcome = string(d.Reason)
	}
	if d.Rule != nil {
		e.Rule = *d.Rule
	}
	recorded = g.Log.Record(e)
	return observation != 0, recorded
}

// observation returns the end time of the observation (`acl learn`) that lets a principal perform an operation whatever
// the ACLs say, or 0. It never covers what would give the principal lasting rights. Super users need no ACLs, and are not
// observed.
func (g *Gate) observation(im *cluster.Image, principal string, p Permission) int64 {
	rules := im.Rules()
	if len(rules.Observed) == 0 || p == (Permission{acl.Alter, acl.Cluster}) || p.Resource == acl.User ||
		g.Config().Access.Policy.Super(principal) {
		return 0
	}
	return rules.Observation(principal, g.Clock.Now())
}
