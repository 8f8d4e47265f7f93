package cluster

import (
	"crypto/sha256"
	"encoding/binary"

	"chronik/protocol/must"
	"chronik/protocol/sasl"
)

// Fingerprint hashes a value's JSON. Fingerprints are persisted, so this function must never change.
func Fingerprint[T any](v T) uint64 {
	sum := sha256.Sum256(must.JSON(v))
	return binary.BigEndian.Uint64(sum[:])
}

// ItemKind classifies the items that links copy. The metadata refer to an item by its entry: its fingerprint, with the kind
// in the lowest two bits.
type ItemKind uint64

// The kinds of items.
const (
	ACLItem  ItemKind = iota // an ACL, or a member of a group
	UserItem                 // a user's name, or the entity of a quota
	GroupConfigItem
	CredentialItem // only in Revocations

	itemKindMask = 3
)

// Entry returns the entry for an item of this kind.
func (k ItemKind) Entry(fingerprint uint64) uint64 { return fingerprint&^itemKindMask | uint64(k) }

// KindOf returns the kind of an entry.
func KindOf(entry uint64) ItemKind { return ItemKind(entry & itemKindMask) }

// CredentialEntry returns the entry for a user's credential. The salt makes it differ each time that a password is set.
func CredentialEntry(user string, c sasl.Credential) uint64 {
	return CredentialItem.Entry(Fingerprint(map[string]sasl.Credential{user: c}))
}
