package linksync

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

type aclSync struct{ *scope }

func (s aclSync) pass(done func(Result)) { s.withHistory(done, s.copyACLs) }

func (s aclSync) copyACLs(past sourceHistory, done func(Result)) {
	before := s.image()
	s.readAccess(func(source sourceAccess, err error) {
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
				reversed: s.reversed(), groups: source.groups, readsClaims: s.image().HasClaimSetting(&access),
				upcoming: s.upcoming, past: past}
			x.plan(source.acls).apply(s.scope, done)
		}
	})
}

// sourceAccess is what a pass reads from the source. One pass copies ACLs and members, since a Deny for a group does
// nothing without its members.
type sourceAccess struct {
	acls   []acl.ACL
	groups admincall.UserGroups
}

func (s aclSync) readAccess(done func(sourceAccess, error)) {
	ReadACLs(s.Client, kmsg.ACLResourceTypeAny, func(acls []acl.ACL, err error) {
		source := sourceAccess{acls: acls}
		if err != nil || !s.Link.Chronik {
			done(source, err)
			return
		}
		s.readMembers(func(groups admincall.UserGroups, err error) {
			source.groups = groups
			done(source, err)
		})
	})
}

func (s aclSync) readMembers(done func(admincall.UserGroups, error)) {
	kafkaclient.Call(s.Client, kafkaclient.Any, admincall.ListMembers, extension.None{}, func(groups admincall.UserGroups, err error) {
		done(groups, optionalCallError(err))
	})
}

// optionalCallError translates the error of a call that needs Describe on the cluster, and that older sources lack.
func optionalCallError(err error) error {
	switch {
	case unsupported(err):
		return nil
	case kafkaclient.RefusedWith(err, kerror.ClusterAuthorizationFailed):
		return kafkaclient.Refusal(int16(kerror.ClusterAuthorizationFailed), "Describe", "the cluster")
	}
	return err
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

// enforcing downgrades the items to Confirmation if this cluster does not enforce ACLs.
func enforcing(items checklist.List, enforced bool) checklist.List {
	for i := range items {
		if !enforced {
			items[i].Needs = checklist.Confirmation
		}
	}
	return items
}

// openSource returns the checklist items for a source without an authorizer.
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
	past          sourceHistory
	readsClaims   bool     // this cluster takes groups from tokens
	upcoming      []string // the topics that are about to get mirrors, sorted

	source            *acl.Set
	copying, promoted []string // the link's topics, sorted
	others            []string // all topics but those in copying, sorted
}

// aclDiff is what a pass changes and reports. The strings are the details of checklist items.
type aclDiff struct {
	create, remove []acl.ACL
	droppedGrants  []acl.ACL // once shared, and since deleted at the source

	onlyHere, stale               []string // local ACLs that the source lacks; it may have revoked the stale ones
	invalidGrants, invalidDenials []string // the source's ACLs that Chronik does not support
	withheld                      []string // the source's cluster ACLs that are not copied
	unrestricted                  []string // cluster access that only the source restricts
	revokedHere                   []string // the source's grants that were revoked here
	diverged                      []string // see noteDiverged
	dropped                       []string // see noteDropped
}

// storedACL is an ACL of this cluster, with its fingerprint.
type storedACL struct {
	acl.ACL
	id uint64
}

func (x *aclPlanner) plan(source []acl.ACL) *plan {
	x.source = (*acl.Set)(nil).With(source...)
	x.sortTopics()
	p, have := newPlan(cluster.ACLItem, x.link.Copied), x.image.Rules().ACLs
	p.track(newHistory(x.image, x.link, x.past, x.reversed), func() []uint64 { return accessFingerprints(source, x.groups.Members) })
	var stored []storedACL
	var local []acl.ACL // those that the link does not own
	for _, a := range have.All() {
		id := cluster.Fingerprint(a)
		stored = append(stored, storedACL{a, id})
		if !p.owns(id) {
			local = append(local, a)
		}
	}
	members := x.planMembers(p, local)
	x.source = x.source.With(x.memberDenials(p, members.absent)...)
	x.source = x.source.With(x.revokedPlaceholders(p)...)

	var diff aclDiff
	clusterRules := newClusterACLs(x, local)
	for _, a := range stored {
		if a.Resource == acl.Cluster {
			clusterRules.planStored(p, &diff, a)
		} else {
			x.planStored(p, &diff, a)
		}
	}
	x.planMissing(p, &diff, clusterRules.withholds)
	clusterRules.noteOpen(&diff)
	x.noteDiverged(&diff)
	x.noteDropped(p, &diff, members.dropped)
	x.report(p, &diff, members)
	p.access = &accessChange{have: have, create: diff.create, remove: diff.remove, members: members.changes,
		allowIfNoACL: x.policy.AllowIfNoACL}
	p.access.addTo(p)
	return p
}

// claimsEqual reports whether the link claims the ACLs and members that both clusters have, whoever created them.
func (x *aclPlanner) claimsEqual() bool { return x.reversed || x.link.Uncertain }

// planStored keeps, deletes or reports an ACL for any resource but the cluster.
func (x *aclPlanner) planStored(p *plan, diff *aclDiff, a storedACL) {
	owned, atSource := p.owns(a.id), x.source.Has(a.ACL)
	surplus := !atSource && x.follows(a.ACL)
	dropped := !owned && !atSource && a.Permission == acl.Allow && p.wasShared(a.id)
	if dropped { // even if the link does not follow the grant yet
		p.remember(a.id)
	}
	switch {
	case owned && surplus:
		diff.remove = append(diff.remove, a.ACL)
	case owned, atSource && (x.claimsEqual() || p.mayClaim(a.id)):
		p.own(a.id)
	case surplus && x.link.Uncertain:
		diff.stale = append(diff.stale, a.String())
	case surplus && dropped:
		diff.droppedGrants = append(diff.droppedGrants, a.ACL)
	case surplus:
		diff.onlyHere = append(diff.onlyHere, a.String())
	}
}

// planMissing creates or reports the source's ACLs that this cluster lacks.
func (x *aclPlanner) planMissing(p *plan, diff *aclDiff, withholdClusterACLs bool) {
	have := x.image.Rules().ACLs
	for _, a := range x.source.All() {
		switch {
		case have.Has(a):
			p.Copied++
		case x.ownFence(a):
		case p.revokedGrant(a):
			diff.revokedHere = append(diff.revokedHere, a.String())
		case !x.follows(a):
		case a.Validate() != nil && a.Permission == acl.Allow:
			diff.invalidGrants = append(diff.invalidGrants, a.String())
		case a.Validate() != nil:
			diff.invalidDenials = append(diff.invalidDenials, a.String())
		case a.Resource == acl.Cluster && withholdClusterACLs:
			diff.withheld = append(diff.withheld, a.String())
		default:
			p.Copied++
			p.own(cluster.Fingerprint(a))
			diff.create = append(diff.create, a)
		}
	}
}

// report adds the checklist items of a pass.
func (x *aclPlanner) report(p *plan, diff *aclDiff, members memberPlan) {
	x.noteGroups(p)
	p.Items.AddIfAny(checklist.Denials, diff.invalidDenials)
	p.Items.AddIfAny(checklist.ClusterDenials, diff.unrestricted)
	p.Items.AddIfAny(checklist.HeldMembers, members.held)
	p.Items.AddIfAny(checklist.StaleACLs, slices.Concat(diff.stale, members.stale))
	p.Items = enforcing(p.Items, x.enforced)
	p.Items.AddIfAny(checklist.Grants, diff.invalidGrants)
	p.Items.AddIfAny(checklist.ClusterACLs, diff.withheld)
	p.Items.AddIfAny(checklist.LocalACLs, slices.Concat(diff.onlyHere, members.onlyHere))
	p.noteRevoked(checklist.RevokedACLs, slices.Concat(diff.revokedHere, members.revokedHere))
	p.Items.AddIfAny(checklist.DroppedACLs, diff.dropped)
	p.Items.AddIfAny(checklist.DivergedACLs, diff.diverged)
	if x.enforced {
		x.noteAccess(p, x.image.Rules().ACLs.With(diff.create...))
	} else {
		p.Items.Add(checklist.OpenTarget.Item())
	}
}

// sortTopics fills copying, promoted and others, and drops the upcoming topics that exist by now.
func (x *aclPlanner) sortTopics() {
	x.upcoming = slices.DeleteFunc(slices.Clone(x.upcoming), func(name string) bool { return x.image.Topics[name] != nil })
	for _, name := range slices.Sorted(maps.Keys(x.image.Topics)) {
		m := x.image.Topics[name].Mirror
		linked := m != nil && m.Link == x.link.Name
		if linked && m.ReadOnly() {
			x.copying = append(x.copying, name)
			continue
		}
		x.others = append(x.others, name)
		if linked || (m != nil && m.Cluster == x.link.SourceID && !m.ReadOnly()) { // also by an earlier link
			x.promoted = append(x.promoted, name)
		}
	}
}

// follows reports whether the link keeps an ACL in sync with the source. It leaves the ACLs of local and promoted topics
// alone.
func (x *aclPlanner) follows(a acl.ACL) bool {
	switch {
	case a.Resource != acl.Topic || (a.Pattern == acl.Literal && a.Name == acl.Wildcard) || coversAny(a, x.copying):
		return true
	case coversAny(a, x.upcoming):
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
	return found || (a.Pattern == acl.Prefixed && i < len(sorted) && strings.HasPrefix(sorted[i], a.Name))
}

// ownFence reports whether a source ACL is part of a fence that a promotion on this cluster has set.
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
