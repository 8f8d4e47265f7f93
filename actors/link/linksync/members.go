package linksync

import (
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// readAccess returns the source's ACLs and the members of its groups. One pass copies both, since a Deny for a group
// does nothing without its members.
func (s aclSync) readAccess(done func([]acl.ACL, admincall.UserGroups, error)) {
	ReadACLs(s.Client, kmsg.ACLResourceTypeAny, func(acls []acl.ACL, err error) {
		if err != nil || !s.Link.Chronik {
			done(acls, admincall.UserGroups{}, err)
			return
		}
		kafkaclient.Call(s.Client, kafkaclient.Any, admincall.ListMembers, extension.None{}, func(groups admincall.UserGroups, err error) {
			switch {
			case unsupported(err):
				err = nil
			case kafkaclient.RefusedWith(err, kerror.ClusterAuthorizationFailed):
				err = kafkaclient.Refusal(int16(kerror.ClusterAuthorizationFailed), "Describe", "the cluster")
			}
			done(acls, groups, err)
		})
	})
}

// memberPlan is the part of an ACL pass that is about members.
type memberPlan struct {
	changes []message.MemberChange // removals first, which make room
	// stale and onlyHere describe members that the source lacks, and that the link does not own.
	stale, onlyHere []string
}

func (x *aclPlanner) planMembers(p *plan) (out memberPlan) {
	source := map[acl.Member]bool{}
	for _, m := range x.groups.Members {
		source[m] = true
	}
	if x.groups.FromTokens || (p.owns(cluster.CopiedClaims) && !x.groups.Supported) {
		p.own(cluster.CopiedClaims)
	}
	named := x.sourceGroups()
	have := x.image.Rules().Members
	for _, m := range have.List() {
		id := fingerprint(m)
		_, used := slices.BinarySearch(named, acl.GroupPrefix+m.Group)
		switch {
		case p.owns(id) && !source[m] && x.groups.Supported:
			out.changes = append(out.changes, message.MemberChange{Member: m, Remove: true})
		case p.owns(id), source[m] && (x.reversed || x.link.Uncertain):
			p.own(id)
		case source[m] || !x.groups.Supported:
		case x.link.Uncertain:
			out.stale = append(out.stale, m.String())
		case x.reversed || used:
			out.onlyHere = append(out.onlyHere, m.String())
		}
	}
	if !x.image.AtLeast(cluster.Level6) {
		return out
	}
	for _, m := range x.groups.Members {
		if !have.Has(m) {
			p.own(fingerprint(m))
			out.changes = append(out.changes, message.MemberChange{Member: m})
		}
	}
	return out
}

// sourceGroups returns the principals of the groups that the source's ACLs name, sorted.
func (x *aclPlanner) sourceGroups() (groups []string) {
	for _, a := range x.source.All() {
		if acl.IsGroup(a.Principal) {
			groups = append(groups, a.Principal)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

var errNoClaim = errors.New("the source takes groups from tokens; set " + config.KeyGroupsClaim + " on every broker here")

// noteGroups reports ACLs for groups that have other members here than at the source.
func (x *aclPlanner) noteGroups(p *plan) {
	named := x.sourceGroups()
	inUse := len(x.groups.Members) > 0 || x.groups.FromTokens
	tooOld := x.image.Require(cluster.Level6, "a group of users")
	switch {
	case len(named) == 0:
	case !x.groups.Supported:
		for i := range named {
			named[i] = strconv.Quote(named[i])
		}
		p.Items.AddIfAny(checklist.UnknownMembers, named)
	case inUse && tooOld != nil:
		p.Items.Add(checklist.UserGroups.Because(tooOld))
	case x.groups.FromTokens && !x.readsClaims:
		p.Items.Add(checklist.UserGroups.Because(errNoClaim))
	}
}
