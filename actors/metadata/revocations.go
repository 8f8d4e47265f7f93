package metadata

import (
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
)

// removal is an item that a command removes. Both fields are entries; see cluster.ItemKind.
type removal struct {
	item uint64
	// ownedAs is the entry under which a link would own the item. For a credential, it is that of the user.
	ownedAs uint64
}

func (r removal) ownedBy(l cluster.FormerSource) bool {
	_, owned := slices.BinarySearch(l.Copied, r.ownedAs)
	return owned
}

func accessRemoval[T acl.ACL | acl.Member](v T) removal {
	entry := cluster.ACLItem.Entry(cluster.Fingerprint(v))
	return removal{item: entry, ownedAs: entry}
}

func removedGrants(deleted []acl.ACL) (removed []removal) {
	for _, a := range deleted {
		if a.Permission == acl.Allow {
			removed = append(removed, accessRemoval(a))
		}
	}
	return removed
}

func removedMembers(before acl.Members, changes []message.MemberChange) (removed []removal) {
	for _, c := range changes {
		if c.Remove && before.Has(c.Member) {
			removed = append(removed, accessRemoval(c.Member))
		}
	}
	return removed
}

// removedLogins returns the users that a record deletes, and the credentials that it deletes or replaces.
func removedLogins(before *cluster.Users, changed usersRecord) (removed []removal) {
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		user := cluster.UserItem.Entry(cluster.Fingerprint(name))
		if len(changed[name]) == 0 {
			removed = append(removed, removal{item: user, ownedAs: user})
		}
		for _, old := range before.All()[name] {
			entry := cluster.CredentialEntry(name, old.Credential)
			same := func(c cluster.Credential) bool { return cluster.CredentialEntry(name, c.Credential) == entry }
			if !slices.ContainsFunc(changed[name], same) {
				removed = append(removed, removal{item: entry, ownedAs: user})
			}
		}
	}
	return removed
}

// revoke records revocations. copiedFrom is the id of the source cluster if a link sent the command, and otherwise "".
// A cluster without links records them too, since it cannot know who copies from it.
func (d *decider) revoke(removed []removal, copiedFrom string) {
	if len(removed) == 0 || !d.im.AtLeast(cluster.Level6) {
		return
	}
	d.recordHandOvers()
	complete := slices.ContainsFunc(d.im.AllLegacies(), func(l cluster.FormerSource) bool { return l.Promoted })
	migrating := slices.DeleteFunc(d.im.AllLegacies(), func(l cluster.FormerSource) bool {
		return l.Promoted || d.im.IsStandbyOf(l.SourceID)
	})
	var standbyOf []cluster.FormerSource
	if copiedFrom == "" {
		standbyOf = standbyLinks(d.im)
	}
	var revocations, exempted cluster.Revocations
	for _, r := range removed {
		revocation := cluster.Revocation{Item: r.item, AfterPromotion: complete, MidMigration: slices.ContainsFunc(migrating, r.ownedBy)}
		revocations = append(revocations, revocation)
		if copiedFrom != "" {
			revocation.Exempt = []string{copiedFrom}
		}
		for _, l := range standbyOf {
			if r.ownedBy(l) {
				revocation.Exempt = append(revocation.Exempt, l.SourceID)
			}
		}
		if len(revocation.Exempt) > 0 {
			exempted = append(exempted, revocation)
		}
	}
	// A repeated revocation must count as the newest, so that it is evicted last. Revocations.With moves it to the end only
	// if it has no exemptions, so those are recorded separately.
	d.add(record{Revocations: revocations})
	if len(exempted) > 0 {
		d.add(record{Revocations: exempted})
	}
}

// standbyLinks returns the present and former links whose sources share topics with this cluster. It returns none unless
// this is a pure standby: the primary of any topic may have its own standby, so its revocations must stay in force.
func standbyLinks(im *cluster.Image) []cluster.FormerSource {
	if !im.IsPureStandby() {
		return nil
	}
	return slices.DeleteFunc(im.AllLegacies(), func(l cluster.FormerSource) bool { return !im.HasTopicsOf(l.SourceID) })
}

// exempt allows revoked items to be copied from a source again. The source lacks them now, so if one appears there later,
// it is a new grant.
func (d *decider) exempt(items []uint64, sourceID string) {
	if len(items) == 0 {
		return
	}
	items = slices.Sorted(slices.Values(items))
	var changed cluster.Revocations
	for _, r := range d.im.Revocations {
		if _, listed := slices.BinarySearch(items, r.Item); listed && r.AppliesTo(sourceID) {
			kept := r.Exempt[max(0, len(r.Exempt)+1-maxLinks):]
			r.Exempt = append(slices.Clip(kept), sourceID)
			changed = append(changed, r)
		}
	}
	if len(changed) > 0 {
		d.add(record{Revocations: changed})
	}
}
