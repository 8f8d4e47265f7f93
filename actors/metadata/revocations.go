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
	revocations := make(cluster.Revocations, len(removed))
	items := make([]uint64, len(removed))
	for i, r := range removed {
		revocations[i] = cluster.Revocation{Item: r.item, AfterPromotion: complete, MidMigration: slices.ContainsFunc(migrating, r.ownedBy)}
		items[i] = r.item
	}
	// Exemptions follow in separate records, since Revocations.With counts only a revocation without them as the newest.
	d.add(record{Revocations: revocations})
	if copiedFrom != "" {
		d.exempt(items, copiedFrom)
		return
	}
	for _, l := range standbyLinks(d.im) {
		d.exempt(ownedItems(removed, l), l.SourceID)
	}
}

func ownedItems(removed []removal, l cluster.FormerSource) (items []uint64) {
	for _, r := range removed {
		if r.ownedBy(l) {
			items = append(items, r.item)
		}
	}
	return items
}

// standbyLinks returns the present and former links whose sources share topics with this cluster. It returns none unless
// this is a pure standby: the primary of any topic may have its own standby, so its revocations must stay in force.
func standbyLinks(im *cluster.Image) []cluster.FormerSource {
	if !im.IsPureStandby() {
		return nil
	}
	return slices.DeleteFunc(im.AllLegacies(), func(l cluster.FormerSource) bool { return !im.HasTopicsOf(l.SourceID) })
}

// exempt allows revoked items to be copied from a source again; see Revocation.Exempt.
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
