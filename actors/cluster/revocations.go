package cluster

import "slices"

// MaxRevocations bounds Revocations. Beyond it, the oldest are dropped.
const MaxRevocations = 50_000

// Revocation is a tombstone for a grant, member, user or credential that was removed from this cluster. It keeps links
// from copying the item back, and has no effect while the item exists again.
type Revocation struct {
	// Item is the item's entry; see ItemKind.
	Item uint64 `json:"Item"`
	// AfterPromotion is set if any present or former link had Promoted set when the item was removed.
	AfterPromotion bool `json:"AfterPromotion,omitempty"`
	// MidMigration is set if a link owned the item when it was removed, and this cluster was the primary of some topics
	// shared with that link's source, without a complete promotion.
	MidMigration bool `json:"MidMigration,omitempty"`
	// Exempt holds the ids of the source clusters from which the item may be copied again. A source is exempt if it has
	// been seen to lack the item too, or if its link owned the item and this cluster was a pure standby at the removal.
	Exempt []string `json:"Exempt,omitempty"`
}

// Revocations has the latest revocation of each item, oldest first. It needs feature level 6.
type Revocations []Revocation

// With returns a copy with changed added, replacing earlier revocations of the same items. A replacement moves to the end
// unless it has exemptions, so that exempting a source does not delay a revocation's eviction at MaxRevocations.
func (rs Revocations) With(changed Revocations) Revocations {
	last := make(map[uint64]int, len(changed))
	for i, r := range changed {
		last[r.Item] = i
	}
	all := make(Revocations, 0, len(rs)+len(last))
	for _, r := range rs {
		switch i, replaced := last[r.Item]; {
		case !replaced:
			all = append(all, r)
		case len(changed[i].Exempt) > 0:
			all = append(all, changed[i])
			delete(last, r.Item)
		}
	}
	for i, r := range changed {
		if at, pending := last[r.Item]; pending && at == i {
			all = append(all, r)
		}
	}
	return all[max(0, len(all)-MaxRevocations):]
}

// AppliesTo reports whether a source cluster is subject to the revocation, that is, not exempt.
func (r Revocation) AppliesTo(sourceID string) bool { return !slices.Contains(r.Exempt, sourceID) }

// Rights returns the sorted entries of the revoked grants, members and users, except those from which a source is exempt.
func (rs Revocations) Rights(sourceID string) []uint64 {
	return rs.entries(func(r Revocation) bool { return KindOf(r.Item) != CredentialItem && r.AppliesTo(sourceID) })
}

// Credentials returns the sorted entries of the revoked credentials.
func (rs Revocations) Credentials() []uint64 {
	return rs.entries(func(r Revocation) bool {
		return KindOf(r.Item) == CredentialItem
	})
}

// WithoutSecrets returns a copy without the revoked credentials, whose entries allow offline guessing of old passwords.
func (rs Revocations) WithoutSecrets() Revocations {
	return slices.DeleteFunc(slices.Clone(rs), func(r Revocation) bool { return KindOf(r.Item) == CredentialItem })
}

func (rs Revocations) entries(wanted func(Revocation) bool) (entries []uint64) {
	for _, r := range rs {
		if wanted(r) {
			entries = append(entries, r.Item)
		}
	}
	slices.Sort(entries)
	return entries
}
