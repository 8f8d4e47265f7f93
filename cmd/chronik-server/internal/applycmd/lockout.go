package applycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/sasl"
	"chronik/protocol/schemaapi"
)

// caller models the access of the user who runs apply. Kafka does not tell a client its principal, and the client's
// address may change, so every possible principal, host and policy is considered. Each policy includes the caller's
// groups.
type caller struct {
	policies   []acl.Policy
	principals []string
	guessed    bool     // the login does not tell the principal
	topics     []string // those that the file names, and the wildcard for all others
	subjects   []string // the topics of its subjects
	groups     []string // those whose configs it sets
}

// unlistedName is a placeholder for any principal or host that no ACL names.
const unlistedName = "\xff"

func (p *plan) caller(have *acl.Set, add []acl.ACL) (*caller, error) {
	me, err := p.identity()
	if err != nil && !errors.Is(err, kerr.UnsupportedVersion) { // such a cluster has no groups of users
		return nil, fmt.Errorf("cannot ask for your own groups: %w", err)
	}
	c := &caller{policies: p.policies(), topics: []string{acl.Wildcard}, principals: p.principals()}
	for i := range c.policies {
		c.policies[i].Groups = me.Groups
	}
	for _, g := range p.file.GroupConfigs {
		c.groups = append(c.groups, g.Name)
	}
	for _, t := range p.file.Topics {
		c.topics = append(c.topics, t.Name)
	}
	for _, s := range p.file.Schemas {
		c.subjects = append(c.subjects, schemaapi.TopicOf(s.Subject))
	}
	if len(c.principals) == 0 {
		c.guess(have, add)
	}
	return c, nil
}

// guess sets c.principals to every principal with Alter on the cluster. The caller must be one of them to change ACLs.
func (c *caller) guess(have *acl.Set, add []acl.ACL) {
	all := slices.Concat(have.All(), add)
	names := []string{"User:" + unlistedName}
	for _, a := range all {
		if a.Principal != acl.Everyone {
			names = append(names, a.Principal)
		}
	}
	slices.Sort(names)
	onCluster := slices.DeleteFunc(all, func(a acl.ACL) bool { return a.Resource != acl.Cluster })
	c.guessed, c.principals = true, slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return !slices.ContainsFunc(hostsOf(name, onCluster), func(host string) bool {
			r := acl.Request{Principal: name, Host: host, Operation: acl.Alter, Resource: acl.Cluster, Name: acl.ClusterName}
			return slices.ContainsFunc(c.policies, func(x acl.Policy) bool { return x.Decide(have, r).Allowed })
		})
	})
}

// principals returns the caller's principals according to the login and --principal. The result is empty if neither gives one.
func (p *plan) principals() []string {
	both := []string{p.loginPrincipal(), p.r.CLI.String("principal")}
	return slices.DeleteFunc(slices.Compact(both), func(name string) bool { return name == "" })
}

func (p *plan) loginPrincipal() string {
	if me, err := p.identity(); err == nil {
		return me.Principal
	}
	switch login := p.r.Credentials; {
	case login.Mechanism == sasl.Plain:
		return "User:" + login.User
	case login.Mechanism == sasl.ScramSHA256 || login.Mechanism == sasl.ScramSHA512:
		if found, _ := listUsers(p.r, login.User); len(found) > 0 { // else it is a delegation token
			return "User:" + login.User
		}
	case login.Mechanism == "" && (login.TLS == nil || (len(login.TLS.Certificates) == 0 && login.TLS.GetClientCertificate == nil)):
		return acl.Anonymous
	}
	return ""
}

// policies returns the authorizer policies that the cluster may be using. There are two if allow.everyone.if.no.acl.found
// is unknown; Apache Kafka hides both that setting and super.users.
func (p *plan) policies() []acl.Policy {
	const allowIfNoACL = "allow.everyone.if.no.acl.found"
	node, err := command.Query(p.r, func(ctx context.Context) ([]admin.Config, error) {
		return p.r.Client.Configs.OfNode(ctx, admin.AllNodes)
	})
	set := admin.ValuesOf(node)
	policy := acl.Policy{AllowIfNoACL: config.CanonicalValue(set[allowIfNoACL]) == "true"}
	for name := range strings.SplitSeq(set["super.users"], ";") {
		policy.SuperUsers = append(policy.SuperUsers, strings.TrimSpace(name))
	}
	if err != nil || slices.ContainsFunc(node, func(c admin.Config) bool { return c.Name == allowIfNoACL && c.Value == nil }) {
		return []acl.Policy{policy, {SuperUsers: policy.SuperUsers, AllowIfNoACL: true}}
	}
	return []acl.Policy{policy}
}

// hostsOf returns an address for each host or range that the ACLs of a principal name, and one for all others.
func hostsOf(principal string, acls []acl.ACL) []string {
	hosts := []string{unlistedName}
	for _, a := range acls {
		host, _, _ := strings.Cut(a.Host, "/")
		mayName := a.Principal == principal || a.Principal == acl.Everyone || acl.IsGroup(a.Principal)
		if mayName && host != acl.Wildcard && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// needs returns the requests that a later apply of the file may make.
func (c *caller) needs(acls []acl.ACL) (all []acl.Request) {
	for _, principal := range c.principals {
		for _, host := range hostsOf(principal, acls) {
			need := func(resource acl.ResourceType, names []string, ops ...acl.Operation) {
				for _, name := range names {
					for _, op := range ops {
						all = append(all, acl.Request{Principal: principal, Host: host, Operation: op, Resource: resource, Name: name})
					}
				}
			}
			manage := []acl.Operation{acl.Create, acl.AlterConfigs, acl.DescribeConfigs, acl.Describe, acl.Alter}
			need(acl.Cluster, []string{acl.ClusterName}, manage...)
			need(acl.Topic, c.topics, manage...)
			need(acl.Topic, c.subjects, acl.Describe, acl.Write, acl.AlterConfigs)
			need(acl.Group, c.groups, acl.DescribeConfigs, acl.AlterConfigs)
		}
	}
	return all
}

// holdBack returns the additions and removals that must be skipped to avoid a lockout, with the reasons. After the
// remaining changes, the caller keeps each of its current rights that apply needs.
func (c *caller) holdBack(have *acl.Set, add, remove []acl.ACL) map[acl.ACL]string {
	held, hint := map[acl.ACL]string{}, ""
	if c.guessed {
		hint = "; if that is wrong, name yourself with --principal"
	}
	for _, a := range remove {
		if a.Permission == acl.Allow && slices.Contains(c.principals, a.Principal) {
			held[a] = "it is your own" + hint
		}
	}
	free := func(acls []acl.ACL) []acl.ACL {
		return slices.DeleteFunc(slices.Clone(acls), func(a acl.ACL) bool { return held[a] != "" })
	}
	needs := c.needs(slices.Concat(have.All(), add))
	for count := -1; count < len(held); { // holding one ACL back can uncover the effect of another
		count = len(held)
		adding := free(add)
		added := have.With(adding...)
		for _, next := range []*acl.Set{added, added.Without(free(remove)...)} {
			for _, policy := range c.policies {
				for _, r := range needs {
					for _, a := range revokingACLs(&policy, have, next, adding, r) {
						held[a] = fmt.Sprintf("you would lose %v on %v %q%s", r.Operation, r.Resource, r.Name, hint)
					}
				}
			}
		}
		holdWidening(held, add, remove)
	}
	return held
}

// holdMembers returns the changes of the caller's own groups that must not be made, with the reasons. states are the
// ACLs that may be in force meanwhile, the present ones first. Joining a group can take a right away too, by a Deny.
func (c *caller) holdMembers(d *memberDiff, states ...*acl.Set) map[acl.Member]string {
	held := map[acl.Member]string{}
	needs := c.needs(slices.Concat(states[0].All(), states[1].All()))
	lost := func(stored []string) string {
		for _, before := range c.policies {
			after := before
			after.Groups.Stored = stored
			for _, r := range needs {
				denies := func(state *acl.Set) bool { return !after.Decide(state, r).Allowed }
				if before.Decide(states[0], r).Allowed && slices.ContainsFunc(states, denies) {
					return fmt.Sprintf("you would lose %v on %v %q", r.Operation, r.Resource, r.Name)
				}
			}
		}
		return ""
	}
	isOwn := func(m acl.Member) bool { return slices.Contains(c.principals, acl.UserPrefix+m.User) }
	stored := c.policies[0].Groups.Stored
	for _, m := range d.join {
		if isOwn(m) {
			held[m] = lost(append(slices.Clone(stored), acl.GroupPrefix+m.Group))
		}
	}
	// A right that only a new group gives does not count, since joining it may fail.
	for _, m := range d.leave {
		if !isOwn(m) {
			continue
		}
		without := slices.DeleteFunc(slices.Clone(stored), func(group string) bool { return group == acl.GroupPrefix+m.Group })
		held[m] = lost(without)
		if held[m] == "" {
			stored = without
		}
	}
	return held
}

func standsForMany(principal string) bool { return principal == acl.Everyone || acl.IsGroup(principal) }

// revokingACLs returns the added or removed ACLs because of which r is allowed under have but denied under next.
func revokingACLs(policy *acl.Policy, have, next *acl.Set, added []acl.ACL, r acl.Request) []acl.ACL {
	before, after := policy.Decide(have, r), policy.Decide(next, r)
	switch {
	case after.Allowed || !before.Allowed:
		return nil
	case after.Rule != nil: // a new Deny
		return []acl.ACL{*after.Rule}
	case before.Reason == acl.ByACL: // a removed Allow
		return []acl.ACL{*before.Rule}
	}
	// The first ACLs of a resource that was open to all.
	return slices.DeleteFunc(slices.Clone(added), func(a acl.ACL) bool { return a.Resource != r.Resource || !a.Covers(r.Name) })
}

// holdWidening extends held: when a new Deny is held back, so are overlapping additions of Allows and removals of Denies,
// which would otherwise grant more than the file intends.
func holdWidening(held map[acl.ACL]string, add, remove []acl.ACL) {
	for _, deny := range add {
		if held[deny] == "" {
			continue
		}
		for permission, acls := range map[acl.Permission][]acl.ACL{acl.Allow: add, acl.Deny: remove} {
			for _, a := range acls {
				samePeople := deny.Principal == a.Principal || standsForMany(deny.Principal) || standsForMany(a.Principal)
				if a.Permission == permission && held[a] == "" && samePeople && limits(deny, a) {
					held[a] = "it would allow too much without " + deny.String()
				}
			}
		}
	}
}
