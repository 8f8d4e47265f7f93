package console

import (
	"net/http"
	"net/netip"
	"slices"

	"chronik/actors/access/gate"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/acl"
	"chronik/protocol/schemaapi"
)

// rights predicts the broker's decisions from this node's ACLs, so that pages offer and request only what will be
// allowed. It protects nothing: the broker still decides each request.
type rights struct {
	gate   *gate.Gate
	caller gate.Subject
	policy acl.Policy
}

func (c *call) rights() rights {
	browser, _ := netip.ParseAddrPort(c.r.RemoteAddr)
	policy := c.policy(c.console.Node.View.Image())
	caller := gate.Subject{Principal: c.session.principal(), Host: canonicalAddr(browser.Addr()).String(), Claim: policy.Groups.Claim}
	return rights{gate.Of(c.console.Node), caller, policy}
}

// allow is true if unknown, so that the broker's response explains the problem.
func (r rights) allow(op acl.Operation, t acl.ResourceType, name string) bool {
	allowed, err := r.gate.Visible(r.caller, gate.On(t, op), name)
	return allowed || err != nil
}

func (r rights) describeCluster() bool { return r.allow(acl.Describe, acl.Cluster, acl.ClusterName) }

// resend checks the rights on the ledger of a dead-letter topic. Those on the target depend on the user's choice.
func (r rights) resend(queue string) bool {
	ledger := queue + admin.LedgerSuffix
	return r.allow(acl.Read, acl.Topic, ledger) && r.allow(acl.Write, acl.Topic, ledger) && r.allow(acl.Write, acl.TransactionalID, ledger)
}

func (r rights) on(t acl.ResourceType, name string) []acl.Operation {
	operations := t.Operations()
	if t == acl.Cluster {
		operations = append(operations, acl.Delete) // allows deleting any topic
	}
	return slices.DeleteFunc(operations, func(op acl.Operation) bool { return !r.allow(op, t, name) })
}

// onSome returns the operations that are allowed on at least one name.
func (r rights) onSome(t acl.ResourceType) []acl.Operation {
	acls := r.gate.View.Image().Rules().ACLs
	return slices.DeleteFunc(t.Operations(), func(op acl.Operation) bool {
		request := acl.Request{Principal: r.caller.Principal, Host: r.caller.Host, Operation: op, Resource: t}
		return !r.allow(op, t, "") && !r.policy.AllowsAny(acls, request)
	})
}

// allowedOperations has the user's rights on the cluster, on the requested topic and group, and on at least one
// resource of each type. A subject has the rights of its topic.
type allowedOperations struct {
	Cluster         []acl.Operation `json:"cluster"`
	Topic           []acl.Operation `json:"topic"`
	Group           []acl.Operation `json:"group"`
	SomeTopic       []acl.Operation `json:"some_topic"`
	SomeGroup       []acl.Operation `json:"some_group"`
	SomeTransaction []acl.Operation `json:"some_transaction"`
}

func (c *call) getRights() (allowedOperations, error) {
	r, topic := c.rights(), c.query("topic")
	if r.gate.Enforced() && r.gate.Stale(r.caller.Principal) {
		return allowedOperations{}, refuse(http.StatusServiceUnavailable, "%v", gate.ErrStale)
	}
	if subject := c.query("subject"); subject != "" {
		topic = schemaapi.TopicOf(subject)
	}
	return allowedOperations{r.on(acl.Cluster, acl.ClusterName), r.on(acl.Topic, topic), r.on(acl.Group, c.query("group")),
		r.onSome(acl.Topic), r.onSome(acl.Group), r.onSome(acl.TransactionalID)}, nil
}

// ownProfile has the parts of `user whoami` that the lists of topics and groups lack.
type ownProfile struct {
	Groups []string `json:"groups"`
	// Unknown is the reason why Groups may be incomplete.
	Unknown acl.Reason `json:"unknown,omitempty"`
	admin.Profile
}

func (c *call) whoAmI() (ownProfile, error) {
	groups := c.rights().policy.Groups
	profile, err := c.admin.Users.Profile(c.ctx)
	return ownProfile{nonNil(slices.Compact(slices.Sorted(groups.All()))), groups.Claim.Unknown, profile}, err
}

// listOwnGroups has the groups of `user whoami`, in the same order.
func (c *call) listOwnGroups() (out list[groupRow], err error) {
	groups, err := c.groups()
	if err != nil {
		return out, err
	}
	var all []groupRow
	r := c.rights()
	for _, g := range groups {
		if r.allow(acl.Describe, acl.Group, g.Name) {
			all = append(all, unmeasured(g))
		}
	}
	err = c.addLag(all)
	c.noteMissing("lag", err)
	slices.SortStableFunc(all, func(a, b groupRow) int { return admin.WorstFirst(a.Lag, b.Lag, err != nil) })
	return listOf(c, all, nil)
}
