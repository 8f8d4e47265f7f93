package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/audit"
	"chronik/actors/cluster"
	"chronik/protocol"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// rule says what an API needs, and enforces it. The manual's table is generated from the rules.
type rule struct {
	// needs has every permission that guard may ask for. Asking for another one is a bug.
	needs []permission
	// note says when each of them is needed, if not always.
	note string
	// guard runs before the handler. It either answers the call and returns false, or narrows the call to what
	// is allowed: by removing parts of the request, by amending the response, or by setting grant.topics.
	guard func(*Call) bool
}

type permission struct {
	operation acl.Operation
	resource  acl.ResourceType
}

// grant is what the gate has decided about a call. It is zero if the node has no authorizer.
type grant struct {
	rule *rule
	// topics is the operation that each topic of the call needs when the handler looks it up; 0: none.
	topics acl.Operation
	// refusal, if set, is the result of every such lookup.
	refusal kerror.Code
}

// Serve handles a call: quotas and authorization first, then the API's handler.
func (r *Row) Serve(c *Call) {
	// Until they have logged in, all clients are anonymous and would use up one quota together.
	if r.access != beforeLogin || c.Client.Principal != Anonymous {
		c.meter()
	}
	if c.Config().Access.Authorize && !c.authorize(r.access) || !c.meterMutations() {
		return
	}
	c.auditEffect(r.effect)
	r.handle(c)
}

func (c *Call) authorize(r *rule) bool {
	// Clients take an authorization error as final, but try another node after a closed connection.
	if r != beforeLogin && c.staleACLs() {
		c.Close("this node's ACLs may be out of date, because it has no contact with the metadata leader")
		return false
	}
	c.grant.rule = r
	return r.guard(c)
}

func (c *Call) staleACLs() bool { return stale(c.Client.Node, c.Client.Principal) }

// stale reports whether the node's ACLs are too old to decide about a principal.
func stale(node *actors.Node, principal string) bool {
	a := &node.Config().Access
	return !node.View.Fresh(node.Env.Clock.Monotonic(), a.MaxStaleness) && !a.Policy.Super(principal)
}

// AuthorizedOnCluster reports whether a principal at an IP address may perform an operation on the cluster. It
// is for requests that do not come through the Kafka API, and safe for concurrent use. action names the request
// in the audit log. Without an authorizer everything is allowed.
func AuthorizedOnCluster(node *actors.Node, principal, host, action string, op acl.Operation) bool {
	if !node.Config().Access.Authorize {
		return true
	}
	if stale(node, principal) {
		return false
	}
	s := subject{node: node, principal: principal, host: host, action: action}
	d := s.decide(node.View.Image(), op, acl.Cluster, acl.ClusterName)
	if !d.Allowed {
		s.record(audit.Denial, op, acl.Cluster, acl.ClusterName, d, 0)
	}
	return d.Allowed
}

// subject is who makes a request. It is immutable, so coordinators may use it too.
type subject struct {
	node                                        *actors.Node
	principal, host, listener, clientID, action string
}

func (c *Call) subject() subject {
	cl := c.Client
	return subject{cl.Node, cl.Principal, cl.Address(), cl.Listener, c.Header.ClientID, protocol.Name(c.Header.Key)}
}

func (s subject) event(kind audit.Kind) audit.Event {
	return audit.Event{Kind: kind, Principal: s.principal, Host: s.host, Listener: s.listener, ClientID: s.clientID,
		Action: s.action}
}

func (s subject) decide(im *cluster.Image, op acl.Operation, t acl.ResourceType, name string) acl.Decision {
	r := acl.Request{Principal: s.principal, Host: s.host, Operation: op, Resource: t, Name: name}
	return s.node.Config().Access.Policy.Decide(im.Rules().ACLs, r)
}

func (s subject) record(k audit.Kind, op acl.Operation, t acl.ResourceType, name string, d acl.Decision,
	observation int64,
) bool {
	e := s.event(k)
	e.Operation, e.Resource, e.Name, e.Observation, e.Outcome = op, t, name, observation, audit.OK
	if !d.Allowed {
		e.Outcome = string(d.Reason)
	}
	if d.Rule != nil {
		e.Rule = *d.Rule
	}
	return s.node.Audit.Record(e)
}

// observation returns the observation that lets a principal perform an operation whatever the ACLs say, or 0. It
// never covers what would give the principal lasting rights. Super users need no ACLs, and are not observed.
func observation(node *actors.Node, im *cluster.Image, principal string, p permission) int64 {
	rules := im.Rules()
	if len(rules.Observed) == 0 || p == (permission{acl.Alter, acl.Cluster}) || p.resource == acl.User ||
		node.Config().Access.Policy.Super(principal) {
		return 0
	}
	return rules.Observation(principal, node.Env.Clock.Now())
}

// verdicts caches a connection's last decisions. It is valid for one image, configuration and principal, and
// holds no image itself: an idle connection would keep it in memory.
type verdicts struct {
	index     wal.Index
	config    *config.Broker
	principal string
	slots     [32]verdict
}

type verdict struct {
	permission
	allowed  bool
	name     string
	observed int64 // the observation that has been told of this need
}

const maxCachedName = 255

func (c *Call) verdict(im *cluster.Image, p permission, name string) *verdict {
	cl := c.Client
	if cl.verdicts == nil {
		cl.verdicts = &verdicts{}
	}
	if v, cfg := cl.verdicts, c.Config(); v.index != im.Index || v.config != cfg || v.principal != cl.Principal {
		*v = verdicts{index: im.Index, config: cfg, principal: cl.Principal}
	}
	var v *verdict
	if len(name) > maxCachedName {
		v = &verdict{}
	} else {
		hash := uint(p.operation)
		for i := range len(name) {
			hash = hash*31 + uint(name[i])
		}
		v = &cl.verdicts.slots[hash%uint(len(cl.verdicts.slots))]
	}
	if v.permission != p || v.name != name {
		*v = verdict{permission: p, name: name, allowed: c.subject().decide(im, p.operation, p.resource, name).Allowed}
	}
	return v
}

func (c *Call) mustDeclare(p permission) {
	if !slices.Contains(c.grant.rule.needs, p) {
		panic("BUG: the rule of " + protocol.Name(c.Header.Key) + " does not declare " + p.operation.String() +
			" on " + p.resource.String())
	}
}

// need reports whether the client may do what it has asked for, and records a denial.
func (c *Call) need(p permission, name string) bool {
	c.mustDeclare(p)
	im := c.Image()
	v, of := c.verdict(im, p, name), observation(c.Client.Node, im, c.Client.Principal, p)
	if of == 0 && v.allowed || of != 0 && v.observed == of {
		return true
	}
	s := c.subject()
	d := s.decide(im, p.operation, p.resource, name)
	if of == 0 {
		s.record(audit.Denial, p.operation, p.resource, name, d, 0)
	} else if s.record(audit.Need, p.operation, p.resource, name, d, of) {
		v.observed = of
	}
	return of != 0
}

// sees is need for filtering a listing: what is left out was not asked for, so nothing is recorded.
func (c *Call) sees(p permission, name string) bool {
	return c.has(p, name) || observation(c.Client.Node, c.Image(), c.Client.Principal, p) != 0
}

// has reports whether the ACLs grant a permission on its own. It is for the broader of two alternatives.
func (c *Call) has(p permission, name string) bool {
	c.mustDeclare(p)
	return c.verdict(c.Image(), p, name).allowed
}

// authorizedOperations narrows an authorized-operations field (KIP-430) to what the ACLs allow.
func (c *Call) authorizedOperations(field *int32, t acl.ResourceType, name string) {
	if *field == noOperations {
		return
	}
	*field = 0
	s, im := c.subject(), c.Image()
	for _, op := range t.Operations() {
		if s.decide(im, op, t, name).Allowed {
			*field |= 1 << op
		}
	}
}

// amend has f change the response before it is sent, unless the call ends without one.
func amend[R kmsg.Response](c *Call, f func(R)) {
	before := c.amend
	c.amend = func(resp kmsg.Response) {
		f(resp.(R))
		if before != nil {
			before(resp)
		}
	}
}

// topicDenied returns the error for a topic that a handler looks up, or None. t is nil if the topic does not
// exist: a name is denied all the same, so that the answer does not tell whether it exists.
func (c *Call) topicDenied(t *cluster.Topic, name string, byID bool) kerror.Code {
	if c.grant.refusal != kerror.None || c.grant.topics == 0 || t == nil && byID {
		return c.grant.refusal
	}
	if t != nil {
		name = t.Name
	}
	if !c.need(permission{c.grant.topics, acl.Topic}, name) {
		return kerror.TopicAuthorizationFailed
	}
	return kerror.None
}

// mayAutoCreate reports whether the call may create a topic by using it.
func (c *Call) mayAutoCreate(name string) bool {
	return c.grant.rule == nil || c.grant.refusal == kerror.None &&
		c.sees(permission{c.grant.topics, acl.Topic}, name) && c.mayCreateTopic(name)
}

func (c *Call) mayCreateTopic(name string) bool {
	return c.has(createInCluster, acl.ClusterName) || c.need(createTopic, name)
}

// seesTopic reports whether a listing may include a topic.
func (c *Call) seesTopic(name string) bool { return c.grant.rule == nil || c.sees(describeTopic, name) }

// withheld reports whether a fetch that has waited must not return a topic's records after all, and with which
// error. It is None if the ACLs have merely become too old to tell.
func (c *Call) withheld(im *cluster.Image, name string, id [16]byte, byID bool) (kerror.Code, bool) {
	if c.grant.rule == nil {
		return kerror.None, false
	}
	if c.staleACLs() {
		return kerror.None, true
	}
	if c.Image() == im {
		return kerror.None, false
	}
	t, _ := topicOf(im, name, id, byID)
	code := c.topicDenied(t, name, byID)
	return code, code != kerror.None
}

// topicAccess returns what the group coordinator asks about topics that no request names: those that match a
// regular expression (Describe), and the internal topics of a streams group (Create). It is nil if there is
// nothing to decide or to audit.
func (c *Call) topicAccess() func(acl.Operation, string) bool {
	authorize := c.grant.rule != nil
	if !authorize && (c.Header.Key != int16(kmsg.StreamsGroupHeartbeat) || !c.Client.Node.Audit.Writes()) {
		return nil
	}
	s := c.subject()
	return func(op acl.Operation, topic string) bool {
		im := s.node.View.Image()
		of := observation(s.node, im, s.principal, permission{op, acl.Topic})
		d := s.decide(im, op, acl.Topic, topic)
		switch {
		case op != acl.Create:
			return !authorize || d.Allowed || of != 0
		case !authorize || s.decide(im, op, acl.Cluster, acl.ClusterName).Allowed:
		case of != 0:
			s.record(audit.Need, op, acl.Topic, topic, d, of)
		case !d.Allowed:
			s.record(audit.Denial, op, acl.Topic, topic, d, 0)
			return false
		}
		s.recordAutoCreation(topic)
		return true
	}
}

// NeedsPermission reports whether the rule of an API that is served names any permission.
func NeedsPermission(key int16) bool { return len(registry[key].access.needs) > 0 }
