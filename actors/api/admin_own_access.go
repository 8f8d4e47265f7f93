package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/actors/access/gate"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
)

const (
	// maxOwnACLs bounds the ACLs that own-access reports.
	maxOwnACLs = 2000
	// unnamed is invalid UTF-8, so a name that ends in it matches only prefixes, wildcards and defaults.
	unnamed = "\xff"
)

// visibility filters a listing by the caller's rights, without recording denials.
type visibility struct {
	call *Call
	// stale is set once a decision could not be made. The call must then fail, since its listing is incomplete.
	stale *extension.Error
}

func (v *visibility) allows(p gate.Permission, name string) bool {
	visible, err := v.call.Client.gate.Visible(v.call.subject(), p, name)
	if err != nil {
		v.stale = extension.Errorf(kerror.RequestTimedOut, "%v", err)
	}
	return visible
}

func ownAccess(c *Call, _ *extension.None, reply respond[admincall.Access]) {
	im, s, filter := c.Image(), c.subject(), &visibility{call: c}
	if c.Client.gate.Enforced() && c.Client.gate.Stale(s.Principal) {
		reply(nil, extension.Errorf(kerror.RequestTimedOut, "%v", gate.ErrStale))
		return
	}
	acls, notes := ownACLs(c, im)
	out := &admincall.Access{Notes: notes, Rights: mergeOperations(acls), Rules: ownRules(im, acls, filter),
		Quotas: ownQuotas(im.Rules().Quotas, s.Principal), Queues: map[string]string{}}
	for group, configs := range im.GroupConfigs {
		queue := configs[config.DeadLetterTopic]
		if queue != "" && filter.allows(gate.On(acl.Group, acl.Describe), group) &&
			filter.allows(gate.On(acl.Group, acl.DescribeConfigs), group) {
			out.Queues[group] = queue
		}
	}
	reply(out, filter.stale)
}

func groupRights(c *Call, r *admincall.GroupRightsRequest, reply respond[admincall.DeniedGroups]) {
	filter, applies := visibility{call: c}, slices.Contains(acl.Group.Operations(), r.Operation)
	denied := slices.DeleteFunc(r.Groups, func(name string) bool { return applies && filter.allows(gate.On(acl.Group, r.Operation), name) })
	reply(&admincall.DeniedGroups{Denied: denied}, filter.stale)
}

func ownRight(c *Call, r *admincall.RightRequest, reply respond[admincall.RightResponse]) {
	if !slices.Contains(r.Resource.Operations(), r.Operation) {
		reply(nil, extension.Errorf(kerror.InvalidRequest, "%v is not an operation on %v", r.Operation, r.Resource))
		return
	}
	filter := visibility{call: c}
	allowed := filter.allows(gate.On(r.Resource, r.Operation), r.Name)
	reply(&admincall.RightResponse{Denied: !allowed}, filter.stale)
}

// ownACLs returns the ACLs that decide the caller's requests, and notes on any other source of its rights.
func ownACLs(c *Call, im *cluster.Image) (own []acl.ACL, notes []string) {
	s := c.subject()
	policy := im.Policy(&c.Config().Access, s.Principal, s.Claim)
	switch {
	case !c.Client.gate.Enforced():
		return nil, []string{"ACLs are not enforced, so everything is allowed"}
	case policy.Super(s.Principal):
		return nil, []string{"everything is allowed to a super user"}
	case policy.Migrating == s.Principal:
		return nil, []string{"until the cluster is secured, everything but changing access is allowed"}
	}
	notes = []string{}
	if im.Rules().Observation(s.Principal, c.Now()) != 0 {
		notes = append(notes, "while ACLs are being learned, everything but changing access is allowed")
	}
	policy.Groups.Claim.Unknown = "" // or the Deny rules of all other groups would be listed
	for _, a := range im.Rules().ACLs.All() {
		if !policy.Groups.Names(&a, s.Principal) {
			continue
		}
		if len(own) == maxOwnACLs {
			notes = append(notes, fmt.Sprintf("only the first %d ACLs are listed", maxOwnACLs))
			break
		}
		own = append(own, a)
	}
	if policy.AllowIfNoACL {
		return own, append(notes, "resources without any ACL are open to everyone")
	}
	// A Deny that limits no Allow would only reveal the name of someone else's resource.
	return slices.DeleteFunc(slices.Clone(own), func(a acl.ACL) bool {
		return a.Permission == acl.Deny && !slices.ContainsFunc(own, func(b acl.ACL) bool {
			return b.Permission == acl.Allow && a.Resource == b.Resource && (a.Covers(b.Name) || b.Covers(a.Name))
		})
	}), notes
}

func mergeOperations(acls []acl.ACL) []admincall.Right {
	rights, index := []admincall.Right{}, map[acl.ACL]int{}
	for _, a := range acls {
		key := a
		key.Operation = 0
		if _, ok := index[key]; !ok {
			index[key] = len(rights)
			rights = append(rights, admincall.Right{Permission: a.Permission, Resource: a.Resource, Pattern: a.Pattern,
				Name: a.Name, Principal: a.Principal, Host: a.Host})
		}
		right := &rights[index[key]]
		right.Operations = append(right.Operations, a.Operation)
	}
	return rights
}

// ownRules returns the rules for the topics that the caller may describe or create, whether or not they exist.
func ownRules(im *cluster.Image, acls []acl.ACL, filter *visibility) []admincall.OwnRule {
	own, names := []admincall.OwnRule{}, slices.Sorted(maps.Keys(im.Topics))
	mayCreateAll := filter.allows(gate.On(acl.Cluster, acl.Create), acl.ClusterName)
	for _, r := range im.TopicRules() {
		prefix := r.Prefix()
		hasPrefix := filter.allows(describeTopic, prefix+unnamed) || filter.allows(gate.On(acl.Topic, acl.Create), prefix+unnamed)
		isWithin := func(a acl.ACL) bool {
			return a.Permission == acl.Allow && a.Resource == acl.Topic && strings.HasPrefix(a.Name, prefix)
		}
		if !mayCreateAll && !hasPrefix && !slices.ContainsFunc(acls, isWithin) {
			continue
		}
		rule := admincall.OwnRule{Config: r.Name(), Prefix: prefix, Limit: r.Limit(), Used: -1}
		if _, counts := r.MaxPartitions(); counts {
			first, _ := slices.BinarySearch(names, prefix)
			end, _ := slices.BinarySearch(names, prefix+unnamed)
			rule.Used = visiblePartitions(im, r, names[first:end], filter)
		}
		own = append(own, rule)
	}
	return own
}

// visiblePartitions counts the partitions of the named topics under a rule, or returns -1 if one of these is hidden.
func visiblePartitions(im *cluster.Image, r config.TopicRule, names []string, filter *visibility) (count int64) {
	for _, name := range names {
		if t := im.Topics[name]; t.IsUnder(r) {
			if !filter.allows(describeTopic, name) {
				return -1
			}
			count += int64(len(t.Partitions))
		}
	}
	return count
}

// ownQuotas omits the quotas of client ids that are not tied to the user, since they name other people's applications.
func ownQuotas(all quota.Set, principal string) []admincall.OwnQuota {
	_, user, _ := strings.Cut(principal, ":")
	own := []admincall.OwnQuota{}
	for _, key := range []string{quota.Produce, quota.Consume, quota.Request, quota.Mutation} {
		if limit := all.Find(key, user, unnamed); limit.Rate > 0 {
			own = append(own, admincall.OwnQuota{Key: key, Limit: limit.Rate})
		}
	}
	for _, e := range all.Entries() {
		if id := e.Entity.ClientID; e.Entity.User == quota.Named(user) && id.Set && !id.Default {
			for _, key := range slices.Sorted(maps.Keys(e.Values)) {
				own = append(own, admincall.OwnQuota{Key: key, Limit: e.Values[key], ClientID: &id.Name})
			}
		}
	}
	return own
}
