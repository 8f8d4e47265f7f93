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

// withHistory reads the source's history and then runs pass, which reads the source's items. The source deletes an item
// before it drops the echo, so with the reads reversed, an echo that is being deleted could look like a new item.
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

// history decides whether an item that only one cluster has was added there or revoked on the other. Its methods take
// entries (see cluster.ItemKind), not fingerprints.
type history struct {
	source      sourceHistory
	owned       Copied // ClusterLink.Copied
	handedOver  Copied // ClusterLink.HandedOver
	orphans     Copied // Image.OrphanedCopies
	pureStandby bool   // Image.IsPureStandby
	promoted    bool   // ClusterLink.Promoted
	sourceID    string
	revocations map[uint64]cluster.Revocation // this cluster's revocations that can apply to the link, by entry
	// assumeRevoked makes an echo that this cluster lacks count as revoked even if no revocation is recorded. That happens
	// if the item was deleted below feature level 6, or if its revocation has been evicted.
	assumeRevoked bool
	// standby is set if the link has mirrors and is not Promoted, and Image.IsStandbyOf holds for its source.
	standby bool
}

func newHistory(im *cluster.Image, l *cluster.ClusterLink, source sourceHistory, reversed bool) history {
	h := history{source: source, owned: l.Copied, handedOver: l.HandedOver, promoted: l.Promoted, sourceID: l.SourceID,
		orphans: im.OrphanedCopies(source.upstream), pureStandby: im.IsPureStandby(), assumeRevoked: im.AtLeast(cluster.Level6) && !reversed}
	h.standby = !l.Promoted && im.IsStandbyOf(l.SourceID) && len(mirrorNames(im, l.Name)) > 0
	h.revocations = map[uint64]cluster.Revocation{}
	for _, r := range im.Revocations {
		if r.AfterPromotion || r.MidMigration || len(source.echoes) > 0 {
			h.revocations[r.Item] = r
		}
	}
	return h
}

// shared reports whether the source, or a former source, is known to have had an item. It does not consult h.owned.
func (h history) shared(item uint64) bool {
	return h.handedOver.has(item) || h.source.echoes.has(item) || h.source.revoked.has(item) || h.orphans.has(item)
}

// revoked reports whether an item that this cluster lacks must not be copied. A revocation counts only if the item is an
// echo, or was revoked after a partial or complete promotion. Otherwise the removed item was a standby's copy, or only
// happened to equal the source's.
func (h history) revoked(item uint64) bool {
	_, recorded := h.revocations[item]
	switch {
	case h.handedOver.has(item):
		return true
	case !recorded:
		return h.assumeRevoked && h.source.echoes.has(item)
	}
	return h.revokedAs(item, item)
}

// revokedAs reports whether a revocation forbids copying item. listedAs is the entry that represents the item in
// ClusterLink.Copied: the item itself, the user of a credential, or the sharedMark of a cluster ACL.
func (h history) revokedAs(item, listedAs uint64) bool {
	r, recorded := h.revocations[item]
	// AfterPromotion lapses with a demotion, since the source may then grant the item again. For a credential it never
	// lapses: setting a password again yields a new salt, and so another entry.
	current := h.promoted || cluster.KindOf(item) == cluster.CredentialItem
	asPrimary := (r.AfterPromotion && current) || (r.MidMigration && h.owned.has(listedAs))
	return recorded && r.AppliesTo(h.sourceID) && (asPrimary || h.source.echoes.has(listedAs))
}

// track sets the plan's history, and lists in p.forgotten the handed-over and revoked items of the plan's kind that the
// source lacks. The link keeps owning items that were revoked mid-migration and are still at the source, so that the source
// inherits those claims when it is demoted. source returns the fingerprints of the source's items.
func (p *plan) track(h history, source func() []uint64) {
	p.history = h
	if len(h.handedOver)+len(h.revocations) == 0 {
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
	for item, r := range h.revocations {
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

// wasShared is history.shared for a fingerprint.
func (p *plan) wasShared(fingerprint uint64) bool { return p.history.shared(p.entry(fingerprint)) }

// mayClaim reports whether an item is an orphaned copy that the link may take over; the caller checks that the source has
// an equal item. Only a pure standby may do so, since local topics could depend on the item.
func (p *plan) mayClaim(fingerprint uint64) bool {
	return p.history.pureStandby && p.history.orphans.has(p.entry(fingerprint))
}

// remember removes an item from p.forgotten. Call it for an item that the source lacks but this cluster still has, so that
// later passes report the item too.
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

// noteRevoked adds to the checklist the source's items that were revoked here. On a standby they block a promotion, since
// either the primary has missed the revocation, or the revocation was a mistake that would lock clients out.
func (p *plan) noteRevoked(kind checklist.Kind, items []string) {
	if p.history.standby {
		kind.Needs = checklist.Name
	}
	p.Items.AddIfAny(kind, items)
}
