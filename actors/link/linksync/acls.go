package linksync

import (
	"errors"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

type aclSync struct{ *scope }

func (s aclSync) pass(done func(Result)) {
	before := s.image()
	s.readAccess(func(source []acl.ACL, groups admincall.UserGroups, err error) {
		link, access := s.current(), s.Node.Config().Access
		switch {
		case link == nil || link.Passive:
			done(Result{})
		case errors.Is(err, ErrNoAuthorizer):
			done(Result{Items: openSource(link, access.Authorize), Note: err.Error()})
		case errors.Is(err, kafkaclient.ErrDenied):
			r := refused(checklist.ACLs, err)
			r.Items = enforcing(r.Items, access.Authorize)
			if !access.Authorize { // only an authorizer denies
				r.Items.Add(checklist.OpenTarget.Item())
			}
			done(r)
		case err != nil:
			done(Result{Err: err})
		default:
			x := aclPlanner{before: before, image: s.image(), link: link, policy: access.Policy, enforced: access.Authorize,
				reversed: s.reversed(), groups: groups, readsClaims: s.image().HasClaimSetting(&access)}
			x.plan(source).apply(s.scope, done)
		}
	})
}

// ErrNoAuthorizer is the answer of a source without ACLs.
var ErrNoAuthorizer = errors.New("the source has no authorizer")

// ReadACLs returns the source's ACLs for a type of resource.
func ReadACLs(c *kafkaclient.Client, resource kmsg.ACLResourceType, done func([]acl.ACL, error)) {
	req := kafkaclient.Request{Lane: syncLane, Body: &kmsg.DescribeACLsRequest{ResourceType: resource,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}}
	kafkaclient.Exchange(c, req, func(resp *kmsg.DescribeACLsResponse, err error) {
		if err == nil && kerror.Code(resp.ErrorCode) == kerror.SecurityDisabled {
			err = ErrNoAuthorizer
		}
		if err != nil {
			done(nil, err)
			return
		}
		var all []acl.ACL
		for _, r := range resp.Resources {
			for _, a := range r.ACLs {
				all = append(all, acl.ACL{Resource: acl.ResourceType(r.ResourceType), Pattern: acl.PatternType(r.ResourcePatternType),
					Name: r.ResourceName, Principal: a.Principal, Host: a.Host, Operation: acl.Operation(a.Operation),
					Permission: acl.Permission(a.PermissionType)})
			}
		}
		done(all, kafkaclient.Refusal(resp.ErrorCode, "Describe", "the cluster"))
	})
}

// enforcing lowers what items about ACLs need on a cluster that ignores all ACLs.
func enforcing(items checklist.List, enforced bool) checklist.List {
	for i := range items {
		if !enforced {
			items[i].Needs = checklist.Confirmation
		}
	}
	return items
}

// openSource says what follows from a source without an authorizer.
func openSource(l *cluster.ClusterLink, enforced bool) (items checklist.List) {
	if enforced {
		items.Add(checklist.OpenSource.Item())
	}
	if !l.Chronik {
		items.Add(checklist.NoFence.Item())
	}
	return items
}

// aclPlanner decides which ACLs and members to create and delete.
type aclPlanner struct {
	before, image *cluster.Image // before and after the source was read
	link          *cluster.ClusterLink
	policy        acl.Policy
	enforced      bool
	reversed      bool
	groups        admincall.UserGroups // the source's
	readsClaims   bool                 // this cluster does

	source            *acl.Set
	copying, promoted []string // the link's topics, sorted
	others            []string // all topics but those in copying, sorted
}

func (x *aclPlanner) plan(source []acl.ACL) *plan {
	x.source = (*acl.Set)(nil).With(source...)
	x.sortTopics()
	p, have := newPlan(aclItem, x.link.Copied), x.image.Rules().ACLs
	members := x.planMembers(p)
	x.source = x.source.With(x.memberDenials(p, members.absent)...)
	adopts := x.reversed || x.link.Uncertain
	var create, remove, withheld []acl.ACL
	var onlyHere, stale, denials, grants, lockouts, unrevoked []string
	locksOut := x.locksOut(slices.DeleteFunc(slices.Clone(have.All()), func(a acl.ACL) bool { return p.owns(fingerprint(a)) }))
	if locksOut {
		withheld = slices.DeleteFunc(onCluster(x.source.All()), func(a acl.ACL) bool { return a.Permission != acl.Deny || have.Has(a) })
	}
	for _, a := range have.All() {
		id, there := fingerprint(a), x.source.Has(a)
		limits := x.denialsLimiting(a, withheld)
		revoked := !there && x.follows(a)
		withdrawn := p.owns(id) && (revoked || x.mustWithdraw(a, limits))
		if len(limits) > 0 && !withdrawn && (there || x.reversed) {
			unrevoked = append(unrevoked, a.String())
		}
		switch {
		case withdrawn:
			remove = append(remove, a)
		case p.owns(id), adopts && there && a.Resource != acl.Cluster:
			p.own(id)
		default:
			clusterGrant := a.Resource == acl.Cluster && a.Permission == acl.Allow
			shared := clusterGrant && ((x.reversed && there) || p.owns(sharedMark(a)))
			if shared {
				p.own(sharedMark(a))
			}
			switch {
			case there || !x.follows(a):
			case x.link.Uncertain || shared:
				stale = append(stale, a.String())
			case x.reversed || a.Resource != acl.Cluster:
				onlyHere = append(onlyHere, a.String())
			}
		}
	}
	for _, a := range x.source.All() {
		switch {
		case have.Has(a):
			p.Copied++
		case !x.follows(a) || x.ownFence(a):
		case a.Validate() != nil && a.Permission == acl.Allow:
			grants = append(grants, a.String())
		case a.Validate() != nil:
			denials = append(denials, a.String())
		case a.Resource == acl.Cluster && locksOut:
			lockouts = append(lockouts, a.String())
		default:
			p.Copied++
			p.own(fingerprint(a))
			create = append(create, a)
		}
	}
	if x.reversed && len(lockouts) > 0 && x.opensCluster() {
		unrevoked = append(unrevoked, "allow.everyone.if.no.acl.found, with no ACL for the cluster here")
	}
	x.noteGroups(p)
	p.Items.AddIfAny(checklist.Denials, denials)
	p.Items.AddIfAny(checklist.ClusterDenials, unrevoked)
	p.Items.AddIfAny(checklist.HeldMembers, members.held)
	p.Items.AddIfAny(checklist.StaleACLs, append(stale, members.stale...))
	p.Items = enforcing(p.Items, x.enforced)
	p.Items.AddIfAny(checklist.Grants, grants)
	p.Items.AddIfAny(checklist.ClusterACLs, lockouts)
	p.Items.AddIfAny(checklist.LocalACLs, append(onlyHere, members.onlyHere...))
	if x.enforced {
		x.noteAccess(p, have.With(create...))
	} else {
		p.Items.Add(checklist.OpenTarget.Item())
	}
	x.addCommands(p, create, remove, members.changes)
	return p
}

// sortTopics fills copying, promoted and others.
func (x *aclPlanner) sortTopics() {
	for _, name := range slices.Sorted(maps.Keys(x.image.Topics)) {
		m := x.image.Topics[name].Mirror
		linked := m != nil && m.Link == x.link.Name
		if linked && m.ReadOnly() {
			x.copying = append(x.copying, name)
			continue
		}
		x.others = append(x.others, name)
		if linked || m != nil && m.Cluster == x.link.SourceID && !m.ReadOnly() { // also by an earlier link
			x.promoted = append(x.promoted, name)
		}
	}
}

// follows reports whether an ACL is the source's to decide. Those of local and promoted topics are not.
func (x *aclPlanner) follows(a acl.ACL) bool {
	switch {
	case a.Resource != acl.Topic || a.Pattern == acl.Literal && a.Name == acl.Wildcard || coversAny(a, x.copying):
		return true
	case a.Pattern == acl.Prefixed && a.Permission == acl.Deny && !coversAny(a, x.others):
		return true // it must be here before the first mirror that it covers
	case a.Pattern == acl.Prefixed: // it may be for topics to come
		return !coversAny(a, x.promoted) && (x.link.Selects(a.Name) || x.image.Rules().ACLs.Has(a))
	}
	return x.image.Topics[a.Name] == nil && (x.link.Selects(a.Name) || x.image.Rules().ACLs.Has(a))
}

func coversAny(a acl.ACL, sorted []string) bool {
	i, found := slices.BinarySearch(sorted, a.Name)
	return found || a.Pattern == acl.Prefixed && i < len(sorted) && strings.HasPrefix(sorted[i], a.Name)
}

func (x *aclPlanner) ownFence(a acl.ACL) bool {
	if a.Principal != acl.Everyone {
		return false
	}
	// A topic that was promoted and then deleted here no longer records its fence.
	if x.image.Topics[a.Name] == nil && slices.ContainsFunc(x.link.Excluded, func(t cluster.ExcludedTopic) bool { return t.Name == a.Name }) {
		return slices.Contains((&cluster.Mirror{DeniesWrites: true, AllowsReads: true}).FenceACLs(a.Name), a)
	}
	return slices.ContainsFunc([]*cluster.Topic{x.before.Topics[a.Name], x.image.Topics[a.Name]}, func(t *cluster.Topic) bool {
		return t != nil && slices.Contains(t.Mirror.FenceACLs(t.Name), a)
	})
}

// noteAccess names the mirrors whose ACLs may not have the effect that the operator expects. A denial of all writes is
// copied even if it was meant as a fence, since it may as well protect a read-only topic.
func (x *aclPlanner) noteAccess(p *plan, result *acl.Set) {
	var uncovered, unwritable []string
	var strict acl.Policy
	for _, topic := range x.copying {
		switch d := strict.Decide(result, acl.Request{Principal: acl.Everyone, Operation: acl.Write, Resource: acl.Topic, Name: topic}); {
		case d.Reason == acl.ByNoACL:
			uncovered = append(uncovered, topic)
		case !d.Allowed && d.Rule != nil:
			unwritable = append(unwritable, topic)
		}
	}
	p.Items.AddIfAny(checklist.Unwritable, unwritable)
	if x.policy.AllowIfNoACL {
		p.Items.AddIfAny(checklist.OpenMirrors, uncovered)
	} else {
		p.Items.AddIfAny(checklist.ClosedMirrors, uncovered)
	}
}

// locksOut reports whether the source's cluster ACLs would take Alter from someone who has it by this cluster's own.
// They are then left out together, since a grant without its denials would allow more than at the source.
func (x *aclPlanner) locksOut(own []acl.ACL) bool {
	if x.opensCluster() {
		return true
	}
	own = onCluster(own)
	for _, deny := range onCluster(x.source.All()) {
		if deny.Permission != acl.Deny || !alters(deny) || slices.Contains(own, deny) {
			continue
		}
		if slices.ContainsFunc(own, func(grant acl.ACL) bool {
			return grant.Permission == acl.Allow && alters(grant) && !x.policy.Super(grant.Principal) &&
				(x.mayInclude(deny.Principal, grant.Principal) || x.mayInclude(grant.Principal, deny.Principal))
		}) {
			return true
		}
	}
	return false
}

// opensCluster reports whether everyone may alter this cluster, because no ACL names it.
func (x *aclPlanner) opensCluster() bool {
	return x.policy.AllowIfNoACL && len(onCluster(x.image.Rules().ACLs.All())) == 0
}

func onCluster(acls []acl.ACL) []acl.ACL {
	return slices.DeleteFunc(slices.Clone(acls), func(a acl.ACL) bool { return a.Resource != acl.Cluster })
}

// denialsLimiting returns those of some cluster Denies that may take away what an ACL allows.
func (x *aclPlanner) denialsLimiting(grant acl.ACL, denials []acl.ACL) (limits []acl.ACL) {
	if grant.Resource != acl.Cluster || grant.Permission != acl.Allow {
		return nil
	}
	for _, deny := range denials {
		sameOperation := deny.Operation == grant.Operation || deny.Operation == acl.All || grant.Operation == acl.All
		if sameOperation && (x.mayInclude(deny.Principal, grant.Principal) || x.mayInclude(grant.Principal, deny.Principal)) {
			limits = append(limits, deny)
		}
	}
	return limits
}

// mustWithdraw reports whether a copied grant is deleted. It is if, through a group, some user has both the grant and
// one of the Denies, for all hosts. A token may have any groups. Other limited grants are only reported.
func (x *aclPlanner) mustWithdraw(grant acl.ACL, limits []acl.ACL) bool {
	limits = slices.DeleteFunc(slices.Clone(limits), func(deny acl.ACL) bool { return deny.Host != acl.Wildcard })
	if len(limits) == 0 {
		return false
	}
	namesGroup := func(a acl.ACL) bool { return acl.IsGroup(a.Principal) }
	if x.groups.FromTokens && (namesGroup(grant) || slices.ContainsFunc(limits, namesGroup)) {
		return true
	}
	groups := map[string][]string{} // principals, by user
	for _, m := range x.groups.Members {
		user := acl.UserPrefix + m.User
		groups[user] = append(groups[user], acl.GroupPrefix+m.Group)
	}
	for user, stored := range groups {
		slices.Sort(stored)
		member := acl.Groups{Stored: stored}
		names := func(a acl.ACL) bool { return member.Names(&a, user) }
		if names(grant) && slices.ContainsFunc(limits, names) {
			return true
		}
	}
	return false
}

// mayInclude reports whether a principal may stand for some of the users of another. Members can change at any time.
func (x *aclPlanner) mayInclude(principal, other string) bool {
	hasGroups := x.readsClaims || x.groups.FromTokens || len(x.groups.Members)+len(x.image.Rules().Members) > 0
	return principal == other || principal == acl.Everyone || hasGroups && acl.IsGroup(principal)
}

// addCommands creates denials first, and deletes them last. Members change after grants are deleted and before grants
// are created, so that nobody gets a right that the source never gave.
func (x *aclPlanner) addCommands(p *plan, create, remove []acl.ACL, members []message.MemberChange) {
	denyFirst := func(a, b acl.ACL) int { return int(a.Permission - b.Permission) }
	slices.SortStableFunc(create, denyFirst)
	slices.SortStableFunc(remove, denyFirst)
	slices.Reverse(remove)
	creation := func(acls []acl.ACL) message.AlterACLs { return message.AlterACLs{Create: acls} }
	deletion := func(acls []acl.ACL) (c message.AlterACLs) {
		for _, a := range acls {
			c.Delete = append(c.Delete, acl.Filter{Resource: a.Resource, Pattern: a.Pattern, Name: &a.Name, Principal: &a.Principal,
				Host: &a.Host, Operation: a.Operation, Permission: a.Permission})
		}
		return c
	}
	if len(members) > 0 {
		denials := sort.Search(len(create), func(i int) bool { return create[i].Permission == acl.Allow })
		addCommands(p, message.CmdAlterACLs, create[:denials], creation)
		create = create[denials:]
		if !x.policy.AllowIfNoACL { // or else a resource would be open between its old grants and its new ones
			grants := sort.Search(len(remove), func(i int) bool { return remove[i].Permission == acl.Deny })
			addCommands(p, message.CmdAlterACLs, remove[:grants], deletion)
			remove = remove[grants:]
		}
		addCommands(p, message.CmdAlterMembers, members, func(changes []message.MemberChange) message.AlterMembers {
			return message.AlterMembers{Changes: changes}
		})
	}
	rest := len(p.commands)
	addCommands(p, message.CmdAlterACLs, create, creation)
	addCommands(p, message.CmdAlterACLs, remove, deletion)
	for i := rest; i < len(p.commands); i++ {
		p.commands[i].widens = len(members) > 0 && !x.policy.AllowIfNoACL
	}
}
