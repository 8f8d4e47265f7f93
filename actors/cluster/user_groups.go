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

// SourceHasTokenGroups is a sentinel in ClusterLink.Copied: the source reads group memberships from OAuth tokens.
const SourceHasTokenGroups uint64 = 0

// TokensHaveGroups reports whether this cluster reads group memberships from OAuth tokens. a holds the settings of the
// calling node, which may not have registered them yet.
func (im *Image) TokensHaveGroups(a *config.Access) bool {
	return im.AtLeast(Level6) && (im.TokenGroups || a.GroupsClaim != "")
}

// UpdateTokenGroups updates TokenGroups in an unpublished image. The flag is set if any node has the claim setting, so
// that a client cannot escape a Deny by using another node, or if an active link's source has it. It then stays set while
// any Deny ACL for a group exists.
func (im *Image) UpdateTokenGroups() {
	found := im.GroupsClaim() != ""
	for _, l := range im.Links {
		marked := len(l.Copied) > 0 && l.Copied[0] == SourceHasTokenGroups
		found = found || (marked && !l.Passive)
	}
	im.TokenGroups = im.AtLeast(Level6) && (found || im.DeniesTokenGroups(&config.Access{}))
}

// DeniesTokenGroups reports whether a Deny for a group may apply to a token.
func (im *Image) DeniesTokenGroups(a *config.Access) bool {
	return im.TokensHaveGroups(a) && slices.ContainsFunc(im.Rules().ACLs.All(), acl.ACL.DeniesGroup)
}

// HasClaimSetting reports whether a node of this cluster reads groups from tokens. a holds the calling node's settings.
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
