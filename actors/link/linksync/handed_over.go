package linksync

import (
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/acl"
)

// trackHandedOver loads ClusterLink.HandedOver into the plan. The plan forgets the entries of its kind that the source
// has dropped, and all entries once this cluster is the standby again. source returns the source's fingerprints.
func (p *plan) trackHandedOver(im *cluster.Image, l *cluster.ClusterLink, source func() []uint64) {
	if len(l.HandedOver) == 0 || im.IsStandbyOf(l.SourceID) {
		p.forgotten = l.HandedOver
		return
	}
	p.handedOver = l.HandedOver
	atSource := map[uint64]bool{}
	for _, id := range source() {
		atSource[p.entry(id)] = true
	}
	for _, id := range l.HandedOver {
		if itemKind(id&kindMask) == p.kind && !atSource[id] {
			p.forgotten = append(p.forgotten, id)
		}
	}
}

// wasHandedOver reports whether a promotion gave an item to this cluster. If the item is missing now, it was revoked here.
func (p *plan) wasHandedOver(fingerprint uint64) bool {
	_, found := slices.BinarySearch(p.handedOver, p.entry(fingerprint))
	return found
}

// revokedPlaceholders returns a Deny for each mirror that would be open to everyone because all its ACLs are left out as
// revoked. Each Deny names one mirror, since a grant's prefix or wildcard would close local topics too.
func (x *aclPlanner) revokedPlaceholders(p *plan) (denials []acl.ACL) {
	if !x.policy.AllowIfNoACL || len(p.handedOver) == 0 {
		return nil
	}
	var revoked, copied []acl.ACL
	for _, a := range x.source.All() {
		switch {
		case a.Resource != acl.Topic || a.Validate() != nil || x.ownFence(a):
		case a.Permission == acl.Allow && !x.image.Rules().ACLs.Has(a) && p.wasHandedOver(fingerprint(a)):
			revoked = append(revoked, a)
		default:
			copied = append(copied, a)
		}
	}
	for _, topic := range slices.Concat(x.copying, x.upcoming) {
		covers := func(a acl.ACL) bool { return a.Covers(topic) }
		if slices.ContainsFunc(revoked, covers) && !slices.ContainsFunc(copied, covers) {
			denials = append(denials, placeholderFor(acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: topic}))
		}
	}
	return denials
}

func accessFingerprints(acls []acl.ACL, members []acl.Member) (ids []uint64) {
	for _, a := range acls {
		ids = append(ids, fingerprint(a))
	}
	for _, m := range members {
		ids = append(ids, fingerprint(m))
	}
	return ids
}

func userFingerprints(export admincall.UsersExport) (ids []uint64) {
	for name := range export.Users {
		ids = append(ids, fingerprint(name))
	}
	for _, e := range export.Quotas {
		ids = append(ids, fingerprint(e.Entity))
	}
	return ids
}
