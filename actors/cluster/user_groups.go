package cluster

import (
	"slices"
	"strings"

	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// Policy returns the settings and groups with which the ACLs judge a login. It does not allocate.
//
// Older releases store ACLs for ranges and for groups without matching them, and all nodes must agree. So these apply
// from levels 4 and 6 on.
func (im *Image) Policy(a *config.Access, principal string, claim acl.Claim) acl.Policy {
	p := a.Policy
	p.IgnoreRanges = !im.AtLeast(Level4)
	if !im.AtLeast(Level6) {
		return p
	}
	p.Groups.Stored = im.Rules().Members[principal]
	if claim != (acl.Claim{}) && im.TokensHaveGroups(a) {
		p.Groups.Claim = claim
	}
	return p
}

// SourceHasTokenGroups is the entry of ClusterLink.Copied that says that the source takes groups from tokens.
const SourceHasTokenGroups uint64 = 0

// TokensHaveGroups reports whether tokens have groups in this cluster. One node with the setting is enough, so that a
// client cannot escape a Deny by using another node. So is a link's source, whose copied ACLs outlast the link.
func (im *Image) TokensHaveGroups(a *config.Access) bool {
	found := im.HasClaimSetting(a)
	for _, l := range im.Links {
		found = found || hasTokenGroups(l.Copied)
	}
	for _, f := range im.FormerSources {
		found = found || hasTokenGroups(f.Copied)
	}
	return found && im.AtLeast(Level6)
}

func hasTokenGroups(sorted []uint64) bool {
	return len(sorted) > 0 && sorted[0] == SourceHasTokenGroups
}

// DeniesTokenGroups reports whether a Deny for a group may apply to a token.
func (im *Image) DeniesTokenGroups(a *config.Access) bool {
	return im.TokensHaveGroups(a) && slices.ContainsFunc(im.Rules().ACLs.All(), acl.ACL.DeniesGroup)
}

// HasClaimSetting reports whether a node of this cluster takes groups from tokens. a has the settings of the asking one.
func (im *Image) HasClaimSetting(a *config.Access) bool {
	return im.AtLeast(Level6) && (a.GroupsClaim != "" || im.GroupsClaim() != "")
}

// GroupsClaim returns the claim's name that nodes have registered, with JSON's escapes. If they differ, it is the greatest.
func (im *Image) GroupsClaim() (name string) {
	for _, n := range im.Nodes {
		// Decode would allocate.
		_, value, _ := strings.Cut(string(n.Settings), `"`+config.KeyGroupsClaim+`":"`)
		value, _, _ = strings.Cut(value, `"`)
		name = max(name, value)
	}
	return name
}
