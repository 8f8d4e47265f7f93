package applycmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/link/linksync"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/acl"
)

// grant stands for an ACL for each operation on one resource. Its keys are the options of `acl add`.
type grant struct {
	position
	Principal       string          `json:"principal"`
	Operations      []acl.Operation `json:"operations"`
	Topic           string          `json:"topic,omitempty"`
	Group           string          `json:"group,omitempty"`
	TransactionalID string          `json:"transactional_id,omitempty"`
	DelegationToken string          `json:"delegation_token,omitempty"`
	User            string          `json:"user,omitempty"`
	Cluster         bool            `json:"cluster,omitempty"`
	Prefixed        bool            `json:"prefixed,omitempty"`
	Host            *string         `json:"host,omitempty"`
	Deny            bool            `json:"deny,omitempty"`

	acls []acl.ACL
}

// names returns the field for each type of resource but the cluster.
func (g *grant) names() map[acl.ResourceType]*string {
	return map[acl.ResourceType]*string{acl.Topic: &g.Topic, acl.Group: &g.Group, acl.TransactionalID: &g.TransactionalID,
		acl.DelegationToken: &g.DelegationToken, acl.User: &g.User}
}

func (c *checker) grant(g *grant) {
	a := acl.ACL{Pattern: acl.Literal, Principal: g.Principal, Host: *cmp.Or(g.Host, new(acl.Wildcard)), Permission: acl.Allow}
	resources := 0
	if g.Cluster {
		a.Resource, a.Name = acl.Cluster, acl.ClusterName
		resources++
	}
	for resource, name := range g.names() {
		if *name != "" {
			a.Resource, a.Name = resource, *name
			resources++
		}
	}
	if resources != 1 || len(g.Operations) == 0 {
		c.add(g.line, "an ACL needs a principal, operations, and one of topic, group, transactional_id, delegation_token, user and cluster")
		return
	}
	if g.Prefixed {
		a.Pattern = acl.Prefixed
	}
	if g.Deny {
		a.Permission = acl.Deny
	}
	for _, a.Operation = range g.Operations {
		if err := checkACL(a); err != nil {
			c.add(g.line, "%s", strings.Replace(err.Error(), "--prefixed", "prefixed: true", 1))
			return
		}
		c.unique(g.line, "ACL "+a.String())
		g.acls = append(g.acls, a)
	}
}

// checkACL refuses an ACL that a file cannot hold.
func checkACL(a acl.ACL) error {
	if a.Resource == acl.Cluster && (a.Name != acl.ClusterName || a.Pattern != acl.Literal) {
		return errors.New("the cluster takes neither a prefix nor another name than " + acl.ClusterName)
	}
	return cmp.Or(admin.CheckNewACL(a), admin.CheckOperation(a.Operation, a.Resource))
}

func listACLs(r *command.Run) ([]acl.ACL, error) {
	return command.Query(r, func(ctx context.Context) ([]acl.ACL, error) {
		return r.Client.ACLs(ctx, acl.Filter{Resource: acl.AnyResource, Pattern: acl.AnyPattern, Operation: acl.AnyOperation,
			Permission: acl.AnyPermission})
	})
}

func aclSurplus(acls []acl.ACL) surplus[acl.ACL] {
	return surplus[acl.ACL]{"ACL", acls, acl.ACL.String, linksync.Copied.ACL}
}

// diffACLs compares the ACLs of the file, also those of its teams, with all that the cluster has.
func (p *plan) diffACLs(have *acl.Set) (add, remove []acl.ACL, lines map[acl.ACL]int) {
	lines = map[acl.ACL]int{}
	want := func(acls []acl.ACL, line int) {
		for _, a := range acls {
			switch warning := acl.PrincipalWarning(a.Principal); {
			case lines[a] > 0: // a team has it too
			case !have.Has(a):
				add = append(add, a)
			case warning != "":
				p.note("line %d: %s", line, warning)
			}
			lines[a] = line
		}
	}
	for _, g := range p.file.ACLs {
		want(g.acls, g.line)
	}
	for _, t := range p.file.Teams {
		want(t.acls, t.line)
	}
	extra := slices.DeleteFunc(slices.Clone(have.All()), func(a acl.ACL) bool { return lines[a] > 0 || checkACL(a) != nil })
	remove, extra = p.surplusTeamACLs(extra)
	if p.file.ACLs != nil {
		remove = append(remove, prunable(p, aclSurplus(extra))...)
	}
	return add, remove, lines
}

// access plans ACLs, teams and the members of groups together, since each can take away the caller's rights.
func (p *plan) access() {
	members := p.diffMembers()
	if p.file.ACLs == nil && p.file.Teams == nil && members.size() == 0 {
		return
	}
	all, err := listACLs(p.r)
	if errors.Is(err, kerr.SecurityDisabled) && len(p.file.ACLs)+len(p.file.Teams) == 0 {
		err = nil
	}
	if p.unreadable(err, "ACLs", "", 0) {
		return
	}
	p.noteIdleTeams()
	have := (*acl.Set)(nil).With(all...)
	add, remove, lines := p.diffACLs(have)
	if len(add)+len(remove)+members.size() == 0 {
		return
	}
	me, err := p.caller(have, add)
	if p.unreadable(err, "ACLs", "", 0) {
		return
	}
	held := me.holdBack(have, add, remove)
	isHeld := func(a acl.ACL) bool { return held[a] != "" }
	added := have.With(slices.DeleteFunc(slices.Clone(add), isHeld)...)
	next := added.Without(slices.DeleteFunc(slices.Clone(remove), isHeld)...)
	w := &aclWriter{r: p.r, additions: map[bool][]acl.ACL{}, addErrs: map[bool]error{}}
	newDenies := p.addACLs(w, add, lines, held)
	restricting := p.planMembers(members, me.holdMembers(members, have, added, next), have.With(add...), newDenies)
	// The ACLs are removed together, and one may be a Deny that a group now replaces.
	if !slices.ContainsFunc(remove, func(a acl.ACL) bool { return a.Permission == acl.Deny }) {
		restricting = nil
	}
	for _, a := range remove {
		switch {
		case held[a] != "" && p.file.Teams != nil && isTeamACL(a):
			p.remove("ACL", a.String(), nil).fail("the team keeps this right: %s", held[a])
		case held[a] != "":
			p.note("keeping ACL %s, which the file lacks: %s", a, held[a])
		default:
			w.removals = append(w.removals, acl.Filter{Resource: a.Resource, Pattern: a.Pattern, Name: &a.Name,
				Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, Permission: a.Permission})
			c := p.remove("ACL", a.String(), w.remove)
			c.needs = restricting
			if isOpen(me.policies, next, a) {
				c.Warnings = []string{"its resource has no ACL left, so allow.everyone.if.no.acl.found=true opens it to everyone"}
			}
		}
	}
}

// addACLs plans additions, and returns those of Denies by principal.
func (p *plan) addACLs(w *aclWriter, add []acl.ACL, lines map[acl.ACL]int, held map[acl.ACL]string) (denies map[string][]*change) {
	denies = map[string][]*change{}
	// Denies go first, so that an Allow knows whether they are in force.
	slices.SortStableFunc(add, func(a, b acl.ACL) int { return cmp.Compare(a.Permission, b.Permission) })
	for _, a := range add {
		c := p.add("create", "ACL", a.String(), lines[a], func(context.Context) error { return w.add(a) })
		if warning := acl.PrincipalWarning(a.Principal); warning != "" {
			c.Warnings = []string{warning}
		}
		p.warnLocal(c)
		if held[a] != "" {
			c.fail("%s", held[a])
		} else {
			w.additions[a.Resource == acl.Cluster] = append(w.additions[a.Resource == acl.Cluster], a)
		}
		if a.Permission == acl.Deny {
			denies[a.Principal] = append(denies[a.Principal], c)
		}
	}
	return denies
}

// isOpen reports whether everyone may use the resource of an ACL, because none in a set covers it.
func isOpen(policies []acl.Policy, set *acl.Set, a acl.ACL) bool {
	r := acl.Request{Principal: "User:" + stranger, Host: stranger, Operation: acl.Describe, Resource: a.Resource, Name: a.Name}
	return slices.ContainsFunc(policies, func(x acl.Policy) bool {
		d := x.Decide(set, r)
		return d.Allowed && d.Reason == acl.ByNoACL
	})
}

// aclWriter adds ACLs together, and then removes the others together, since only those states are known to keep the
// caller's access. The cluster's ACLs get a request of their own, which is too short for AddACLs to split.
type aclWriter struct {
	r         *command.Run
	additions map[bool][]acl.ACL // by whether they are the cluster's
	removals  []acl.Filter

	addErrs   map[bool]error
	missing   []acl.ACL // the additions that have failed
	removing  sync.Once
	removeErr error
}

// add returns the outcome for one of the additions. If they have failed together, it tries that one alone.
func (w *aclWriter) add(a acl.ACL) error {
	onCluster := a.Resource == acl.Cluster
	err, sent := w.addErrs[onCluster]
	if !sent {
		err = w.r.Client.AddACLs(w.r.Ctx, w.additions[onCluster], w.r.Timeout)
		w.addErrs[onCluster] = err
	}
	_, refused := errors.AsType[*kerr.Error](err)
	if refused && !onCluster && !slices.ContainsFunc(w.missing, func(deny acl.ACL) bool { return limits(deny, a) }) {
		err = w.r.Client.AddACLs(w.r.Ctx, []acl.ACL{a}, w.r.Timeout)
	}
	if err != nil {
		w.missing = append(w.missing, a)
	}
	return err
}

func (w *aclWriter) remove(ctx context.Context) error {
	if len(w.missing) > 0 {
		return errors.New("no ACL is removed until all new ones are added")
	}
	w.removing.Do(func() { _, w.removeErr = w.r.Client.DeleteACLs(ctx, w.removals...) })
	return w.removeErr
}

// limits reports whether deny is a Deny that may apply to a resource of another ACL.
func limits(deny, a acl.ACL) bool {
	return deny.Permission == acl.Deny && deny.Resource == a.Resource && (deny.Covers(a.Name) || a.Covers(deny.Name))
}
