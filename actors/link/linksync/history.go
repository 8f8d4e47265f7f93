package linksync

import (
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

// sourceHistory is what a Chronik source has recorded about the items of both clusters.
type sourceHistory struct {
	echoes   Copied   // the items that its own links have copied from this cluster
	revoked  Copied   // the items that it has revoked
	tookOver bool     // it has promoted mirrors of this cluster's topics
	upstream []string // the clusters that it has copied from
}

// withHistory reads the source's history and then runs pass. The history is read before the items, because the source deletes
// an item before it drops the item from its echoes.
func (s *scope) withHistory(done func(Result), pass func(sourceHistory, func(Result))) {
	if !s.Link.Chronik {
		pass(sourceHistory{}, done)
		return
	}
	req := admincall.LinkRolesRequest{ClusterID: s.image().ClusterID, Copied: true, AllLinks: true}
	kafkaclient.Call(s.Client, kafkaclient.Any, admincall.LinkRoles, req, func(roles admincall.LinkRolesResponse, err error) {
		denied := kafkaclient.RefusedWith(err, kerror.ClusterAuthorizationFailed) // the pass is denied too, and reports it
		if err != nil && !denied && !unsupported(err) {
			done(Result{Err: err})
			return
		}
		slices.Sort(roles.Copied) // it may be from several links
		pass(sourceHistory{echoes: roles.Copied, revoked: roles.Revoked, tookOver: roles.TookOver, upstream: roles.Upstream}, done)
	})
}

// history tells an item that one cluster has revoked from an item that the other has added. Its methods take entries.
type history struct {
	source      sourceHistory
	owned       Copied // ClusterLink.Copied
	handedOver  Copied // ClusterLink.HandedOver
	orphans     Copied // Image.OrphanedCopies
	pureStandby bool   // Image.IsPureStandby
	promoted    bool   // ClusterLink.Promoted
	sourceID    string
	records     map[uint64]cluster.Revocation // this cluster's revocations that can apply to the link, by entry
	// assumeRevoked is the answer for a missing echo without a record, which was deleted below feature level 6, or long ago.
	assumeRevoked bool
	// standby is set if this cluster has mirrors of the source, and has promoted none.
	standby bool
}

func newHistory(im *cluster.Image, l *cluster.ClusterLink, source sourceHistory, reversed bool) history {
	h := history{source: source, owned: l.Copied, handedOver: l.HandedOver, promoted: l.Promoted, sourceID: l.SourceID,
		orphans: im.OrphanedCopies(source.upstream), pureStandby: im.IsPureStandby(), assumeRevoked: im.AtLeast(cluster.Level6) && !reversed}
	h.standby = !l.Promoted && im.IsStandbyOf(l.SourceID) && len(mirrorNames(im, l.Name)) > 0
	h.records = map[uint64]cluster.Revocation{}
	for _, r := range im.Revocations {
		if r.AfterPromotion || r.MidMigration || len(source.echoes) > 0 {
			h.records[r.Item] = r
		}
	}
	return h
}

// shared reports whether the source, or its predecessor, had an item, apart from the items that this link owns.
func (h history) shared(item uint64) bool {
	return h.handedOver.has(item) || h.source.echoes.has(item) || h.source.revoked.has(item) || h.orphans.has(item)
}

// revoked reports whether an item that this cluster lacks must not be copied. Revocations count only for echoes, or after a
// promotion. The others concern an unrelated item, or a standby's copy.
func (h history) revoked(item uint64) bool {
	_, recorded := h.records[item]
	switch {
	case h.handedOver.has(item):
		return true
	case !recorded:
		return h.assumeRevoked && h.source.echoes.has(item)
	}
	return h.revokedAs(item, item)
}

// revokedAs reports whether a recorded revocation counts for an item that links list under another entry.
func (h history) revokedAs(item, listedAs uint64) bool {
	r, recorded := h.records[item]
	// After a demotion, the source may have granted the item anew, except for a credential, which is unique.
	current := h.promoted || cluster.KindOf(item) == cluster.CredentialItem
	asPrimary := (r.AfterPromotion && current) || (r.MidMigration && h.owned.has(listedAs))
	return recorded && r.AppliesTo(h.sourceID) && (asPrimary || h.source.echoes.has(listedAs))
}

// track gives the plan its history, and plans to forget the items of its kind that the source has dropped. It keeps the claims
// on items that were revoked during a migration, which the source inherits when it is demoted. source returns the source's
// fingerprints.
func (p *plan) track(h history, source func() []uint64) {
	p.history = h
	if len(h.handedOver)+len(h.records) == 0 {
		return
	}
	atSource := map[uint64]bool{}
	for _, id := range source() {
		atSource[p.entry(id)] = true
	}
	forget := func(item uint64) {
		if cluster.KindOf(item) == p.kind && !atSource[item] {
			p.forgotten = append(p.forgotten, item)
		}
	}
	for _, item := range h.handedOver {
		forget(item)
	}
	for item, r := range h.records {
		if r.AppliesTo(h.sourceID) {
			forget(item)
		}
		if r.MidMigration && atSource[item] {
			p.kept[item] = true
		}
	}
	slices.Sort(p.forgotten)
	p.forgotten = slices.Compact(p.forgotten)
}

// wasShared reports whether the source once had an item that the link does not own.
func (p *plan) wasShared(fingerprint uint64) bool { return p.history.shared(p.entry(fingerprint)) }

// mayClaim reports whether the link takes over a copy from an abandoned source, if its own source has an equal item. It does
// not if local topics may depend on the item.
func (p *plan) mayClaim(fingerprint uint64) bool {
	return p.history.pureStandby && p.history.orphans.has(p.entry(fingerprint))
}

// remember keeps the history of an item that only this cluster still has, so that later passes report the item too.
func (p *plan) remember(fingerprint uint64) {
	if i, found := slices.BinarySearch(p.forgotten, p.entry(fingerprint)); found {
		p.forgotten = slices.Delete(p.forgotten, i, i+1)
	}
}

// revoked reports whether a missing member or user must not be copied.
func (p *plan) revoked(fingerprint uint64) bool { return p.history.revoked(p.entry(fingerprint)) }

// revokedGrant reports whether a missing ACL must not be copied. Denies are always copied.
func (p *plan) revokedGrant(a acl.ACL) bool {
	if a.Permission != acl.Allow {
		return false
	}
	item := p.entry(cluster.Fingerprint(a))
	return p.history.revoked(item) || (a.Resource == acl.Cluster && p.history.revokedAs(item, p.entry(sharedMark(a))))
}

// restoresPassword reports whether a change brings back a credential that was replaced or deleted here.
func (p *plan) restoresPassword(c message.UserChange) bool {
	return !c.Delete && p.history.revokedAs(cluster.CredentialEntry(c.User, c.Credential), p.entry(cluster.Fingerprint(c.User)))
}

// noteRevoked reports the items that are not copied again. On a standby they block a promotion: either the primary has missed
// the revocation, or the promotion would spread a mistake.
func (p *plan) noteRevoked(kind checklist.Kind, items []string) {
	if p.history.standby {
		kind.Needs = checklist.Name
	}
	p.Items.AddIfAny(kind, items)
}
