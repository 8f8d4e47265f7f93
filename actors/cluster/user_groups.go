package cluster

import (
	"slices"
	"strings"

	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// Policy returns what decides about one login together with the image's ACLs. It does not allocate.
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
	if claim != (acl.Claim{}) && im.UsesClaims(a) {
		p.Groups.Claim = claim
	}
	return p
}

// CopiedClaims is the entry of ClusterLink.Copied that says that the source takes groups from tokens.
const CopiedClaims uint64 = 0

// UsesClaims reports whether tokens have groups in this cluster. One node with the setting is enough, also in a link's
// source, so that a client cannot escape a Deny by using another node.
func (im *Image) UsesClaims(a *config.Access) bool {
	if im.ReadsClaims(a) {
		return true
	}
	for _, l := range im.Links {
		if _, found := slices.BinarySearch(l.Copied, CopiedClaims); found {
			return im.AtLeast(Level6)
		}
	}
	return false
}

// ReadsClaims reports whether a node of this cluster takes groups from tokens. a has the settings of the asking one.
func (im *Image) ReadsClaims(a *config.Access) bool {
	if !im.AtLeast(Level6) {
		return false
	}
	if a.GroupsClaim != "" {
		return true
	}
	for _, n := range im.Nodes {
		// Decode would allocate.
		_, value, found := strings.Cut(string(n.Settings), `"`+config.KeyGroupsClaim+`":`)
		if found && !strings.HasPrefix(value, `""`) {
			return true
		}
	}
	return false
}
