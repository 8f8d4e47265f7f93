package linksync

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/message"
	"chronik/protocol/acl"
)

var accessSeeds = flag.Uint64("access-seeds", 300, "number of seeds for TestAccessProperties")

// TestAccessProperties runs random histories of two linked clusters: changes on both, interrupted passes and
// switchovers. The authorizer decides who has access.
func TestAccessProperties(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range *accessSeeds {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { newAccessModel(t, seed).run() }) {
			return
		}
	}
}

var (
	modelUsers      = []string{"ann", "bob"}
	modelGroups     = []string{"ops", "guests"}
	modelPrincipals = []string{"User:ann", "User:bob", "Group:ops", "Group:guests", acl.Everyone}
	modelRequests   = allRequests()
)

func allRequests() (all []acl.Request) {
	for _, user := range []string{"User:ann", "User:bob", "User:eve"} {
		for _, op := range []acl.Operation{acl.Alter, acl.Describe, acl.Create} {
			all = append(all, acl.Request{Principal: user, Operation: op, Resource: acl.Cluster, Name: acl.ClusterName},
				acl.Request{Principal: user, Operation: op, Resource: acl.Topic, Name: "t"})
		}
	}
	return all
}

// accessState is an immutable state of a cluster and its link.
type accessState struct {
	acls    *acl.Set
	members []acl.Member
	copied  Copied
	open    bool // allow.everyone.if.no.acl.found
}

func (s accessState) decide(r acl.Request) acl.Decision {
	policy := acl.Policy{AllowIfNoACL: s.open}
	policy.Groups.Stored = groupsByUser(s.members)[r.Principal]
	return policy.Decide(s.acls, r)
}

func (s accessState) allows(r acl.Request) bool { return s.decide(r).Allowed }

// entries returns the ACLs and members.
func (s accessState) entries() (all []fmt.Stringer) {
	for _, a := range s.acls.All() {
		all = append(all, a)
	}
	for _, m := range s.members {
		all = append(all, m)
	}
	return all
}

func (s accessState) has(entry fmt.Stringer) bool { return slices.Contains(s.entries(), entry) }

// with adds or removes an ACL or a member.
func (s accessState) with(entry fmt.Stringer, present bool) accessState {
	switch e := entry.(type) {
	case acl.ACL:
		s.acls = s.acls.Without(e)
		if present {
			s.acls = s.acls.With(e)
		}
	case acl.Member:
		s.members = slices.DeleteFunc(slices.Clone(s.members), func(m acl.Member) bool { return m == e })
		if present {
			s.members = append(s.members, e)
		}
	}
	return s
}

// after applies the body of a metadata command.
func (s accessState) after(body any) accessState {
	switch c := body.(type) {
	case message.AlterLink:
		kept := slices.DeleteFunc(slices.Concat(s.copied, c.Claim), func(id uint64) bool { return slices.Contains(c.Release, id) })
		s.copied = slices.Compact(slices.Sorted(slices.Values(kept)))
	case message.AlterACLs:
		s.acls = s.acls.With(c.Create...)
		for _, filter := range c.Delete {
			selected, _ := s.acls.Select(&filter)
			s.acls = s.acls.Without(selected...)
		}
	case message.AlterMembers:
		for _, change := range c.Changes {
			s = s.with(change.Member, !change.Remove)
		}
	}
	return s
}

// modelCluster records where ACLs and members came from, independently of the link's claims.
type modelCluster struct {
	accessState
	level      int16
	wasPrimary bool
	local      map[fmt.Stringer]bool // an operator created it here, and no switchover has handed it over
	everHad    map[fmt.Stringer]bool
	received   map[fmt.Stringer]bool // the link created it here
	shared     map[fmt.Stringer]bool // a whole pass saw this cluster ACL on both clusters
}

func (c *modelCluster) image() *cluster.Image {
	return &cluster.Image{Levels: map[string]int16{cluster.ChronikVersion: c.level},
		Access: &cluster.Access{ACLs: c.acls, Members: groupsByUser(c.members)},
		Topics: map[string]*cluster.Topic{"t": {Name: "t", Mirror: &cluster.Mirror{Link: "l", State: cluster.Mirroring}}}}
}

type accessModel struct {
	t                *testing.T
	random           *rand.Rand
	primary, standby *modelCluster
	unmarked         bool // the last switchover set no sharedMark, as in Chronik 0.4.0
	history          []string
}

func pick[T any](m *accessModel, from ...T) T { return from[m.random.IntN(len(from))] }

func newAccessModel(t *testing.T, seed uint64) *accessModel {
	m := &accessModel{t: t, random: rand.New(rand.NewPCG(seed, 0))}
	open := pick(m, false, true)
	newCluster := func(level int16) *modelCluster {
		return &modelCluster{accessState: accessState{open: open}, level: level,
			local: map[fmt.Stringer]bool{}, everHad: map[fmt.Stringer]bool{}, received: map[fmt.Stringer]bool{},
			shared: map[fmt.Stringer]bool{}}
	}
	m.primary, m.standby = newCluster(6), newCluster(pick[int16](m, 5, 6, 6, 6))
	m.log("open: %v, standby's level: %d", open, m.standby.level)
	return m
}

func (m *accessModel) log(format string, args ...any) {
	m.history = append(m.history, fmt.Sprintf(format, args...))
}

func (m *accessModel) fail(format string, args ...any) {
	m.t.Helper()
	m.t.Fatalf("%s\n%s\nprimary: %q\nstandby: %q", strings.Join(m.history, "\n"), fmt.Sprintf(format, args...),
		m.primary.entries(), m.standby.entries())
}

func (m *accessModel) run() {
	for range 60 {
		switch n := m.random.IntN(20); {
		case n < 12:
			m.change("primary", m.primary)
		case n < 14:
			m.change("standby", m.standby)
		case n < 17:
			m.pass(true)
		case n < 19:
			m.settle()
		default:
			m.switchOver()
		}
	}
	m.settle()
}

// change is an operator who adds or removes an ACL or a member.
func (m *accessModel) change(role string, c *modelCluster) {
	var entry fmt.Stringer
	switch existing := c.entries(); {
	case m.random.IntN(14) < len(existing):
		entry = pick(m, existing...)
	case c == m.standby && len(m.primary.acls.All()) > 0 && m.random.IntN(3) == 0:
		entry = pick(m, m.primary.acls.All()...)
	case c.level == 6 && m.random.IntN(3) == 0:
		entry = acl.Member{Group: pick(m, modelGroups...), User: pick(m, modelUsers...)}
	default:
		a := rule(pick(m, acl.Allow, acl.Allow, acl.Deny), "", pick(m, acl.Alter, acl.Describe, acl.All),
			pick(m, acl.ClusterName, acl.ClusterName, acl.ClusterName, "t", acl.Wildcard))
		a.Principal = pick(m, modelPrincipals...)
		entry = a
	}
	add := !c.has(entry)
	m.log("%s has %v: %v", role, entry, add)
	c.accessState = c.with(entry, add)
	c.local[entry] = add
	c.received[entry] = false
	c.shared[entry] = false
	c.everHad[entry] = true
}

// switchOver swaps the roles without a last pass, as a forced promotion may.
func (m *accessModel) switchOver() {
	if m.unmarked { // the link is upgraded, and reaches its source, before the way back
		m.pass(false)
	}
	old, promoted := m.primary, m.standby
	for _, entry := range promoted.entries() {
		if promoted.received[entry] {
			old.local[entry] = false
		}
	}
	claims := Inherited(old.image(), promoted.copied)
	m.unmarked = pick(m, false, true)
	if m.unmarked {
		claims = slices.DeleteFunc(claims, func(id uint64) bool { return !slices.Contains(promoted.copied, id) })
	}
	m.log("switchover, as in 0.4.0: %v", m.unmarked)
	old.accessState = old.after(message.AlterLink{Claim: claims})
	old.wasPrimary = true
	m.primary, m.standby = promoted, old
}

func (m *accessModel) settle() {
	for range 5 {
		if m.pass(false) == 0 {
			return
		}
	}
	m.fail("the link does not come to rest")
}

// pass plans a pass, checks the state after each command, and returns the number of commands.
func (m *accessModel) pass(interrupt bool) int {
	here, source := m.standby, m.primary
	im, link := here.image(), &cluster.ClusterLink{Name: "l", Copied: here.copied}
	x := aclPlanner{before: im, image: im, link: link, enforced: true, reversed: here.wasPrimary,
		policy: acl.Policy{AllowIfNoACL: here.open}, groups: admincall.UserGroups{Supported: true, Members: source.members}}
	x.past.echoes = source.copied
	p := x.plan(source.acls.All())
	states := []accessState{here.accessState}
	for i, c := range p.withClaims(link) {
		states = append(states, states[i].after(c.body))
	}
	last := len(states) - 1
	stop := last
	if interrupt {
		stop = m.random.IntN(len(states))
	}
	m.log("pass %q ends after %d of %d commands", stepsOf(p), stop, last)
	m.checkSteps(states)
	m.checkLocalEntries(states[last])
	m.checkAccess(states[last], p.Items)
	for _, entry := range states[stop].entries() {
		if !here.has(entry) {
			here.local[entry] = false
			here.received[entry] = true
			here.everHad[entry] = true
		}
	}
	if stop > 0 {
		// After a promotion, a copy that was claimed and never created looks like a revoked one.
		for _, entry := range states[last].entries() {
			here.everHad[entry] = true
		}
	}
	for _, a := range onCluster(here.acls.All()) {
		if stop == last && source.has(a) {
			here.shared[a] = true
		}
	}
	here.accessState = states[stop]
	return last
}

// checkSteps fails if a state within a pass allows more than the first and the last.
func (m *accessModel) checkSteps(states []accessState) {
	last := len(states) - 1
	for _, r := range modelRequests {
		if states[0].allows(r) || states[last].allows(r) {
			continue
		}
		if i := slices.IndexFunc(states, func(s accessState) bool { return s.allows(r) }); i >= 0 {
			m.fail("%+v is allowed only after command %d", r, i)
		}
	}
}

// checkLocalEntries fails if a pass deletes or claims a local entry, or leaves a placeholder of its own.
func (m *accessModel) checkLocalEntries(result accessState) {
	here := m.standby
	for _, entry := range here.entries() {
		if here.local[entry] && !m.sourceEverHad(entry) && !result.has(entry) {
			m.fail("the local %v is deleted", entry)
		}
	}
	for _, a := range onCluster(here.acls.All()) {
		if !here.copied.ACL(a) && (result.copied.ACL(a) || !result.has(a)) {
			m.fail("the local %v is claimed or deleted", a)
		}
	}
	for _, a := range result.acls.All() {
		if a.Principal == placeholderPrincipal && !m.primary.everHad[a] {
			m.fail("%v remains", a)
		}
	}
}

// sourceEverHad also counts a group's Deny, which the link may copy for single members.
func (m *accessModel) sourceEverHad(entry fmt.Stringer) bool {
	if a, ok := entry.(acl.ACL); ok && a.Permission == acl.Deny && !acl.IsGroup(a.Principal) {
		for _, group := range modelGroups {
			a.Principal = acl.GroupPrefix + group
			if m.primary.everHad[a] {
				return true
			}
		}
	}
	return m.primary.everHad[entry]
}

// checkAccess fails if a whole pass allows a request that the source refuses, unless the request depends on a grant
// or member that is local, or that an item names which stops a promotion.
func (m *accessModel) checkAccess(result accessState, items checklist.List) {
	var reported []string
	for _, item := range items.Open(nil) {
		reported = append(reported, item.Details...)
	}
	unexplained := result
	unexplained.open = false
	for _, entry := range result.entries() {
		a, _ := entry.(acl.ACL)
		revoked := m.standby.shared[entry] && !m.primary.has(entry)
		local := m.standby.local[entry] && m.standby.has(entry) && !revoked
		if a.Permission != acl.Deny && (local || slices.Contains(reported, entry.String())) {
			unexplained = unexplained.with(entry, false)
		}
	}
	reportsOpen := slices.ContainsFunc(reported, func(detail string) bool { return strings.HasPrefix(detail, "allow.everyone") })
	for _, r := range modelRequests {
		decision := result.decide(r)
		if !decision.Allowed || m.primary.allows(r) {
			continue
		}
		staysOpen := r.Resource == acl.Cluster && m.standby.allows(r) && (reportsOpen || !m.standby.wasPrimary)
		opened := decision.Reason == acl.ByNoACL && !staysOpen
		if opened || unexplained.allows(r) {
			m.fail("only the standby allows %+v, by %v; reported: %q", r, decision.Rule, reported)
		}
	}
}
