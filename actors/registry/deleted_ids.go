package registry

import (
	"cmp"
	"slices"
	"unique"
)

const (
	// keptFingerprint is how many bytes of a deleted schema's fingerprint stay in memory. The log has all of them.
	keptFingerprint = 20
	// deletedIDBytes estimates a deletedID with the spare capacity of its block.
	deletedIDBytes = 48
	idsPerBlock    = 256
)

// deletedIDs holds the rows of permanently deleted schemas in a compact form, since they are kept for ever. They are in
// sorted blocks of neighbouring ids.
type deletedIDs map[key][]deletedID

type deletedID struct {
	id          int32
	fingerprint [keptFingerprint]byte
	owner       unique.Handle[string]
}

func (r *row) isDeletedID() bool { return r.kind == kindSchema && r.deleted }

func (d deletedIDs) search(k key) (block key, at int, found bool) {
	block = key{k.kind, k.number / idsPerBlock, k.name}
	at, found = slices.BinarySearchFunc(d[block], k.number, func(e deletedID, id int32) int { return cmp.Compare(e.id, id) })
	return block, at, found
}

// find returns a key's row, or nil. Its fingerprint is shortened, so it must not be written to the log.
func (d deletedIDs) find(k key) *row {
	block, at, found := d.search(k)
	if !found {
		return nil
	}
	e := d[block][at]
	return &row{key: k, deleted: true, owner: e.owner.Value(), text: string(e.fingerprint[:])}
}

// update adds a missing row, or removes a present one.
func (d deletedIDs) update(r *row, add bool) {
	switch block, at, found := d.search(r.key); {
	case found == add:
		panic("BUG: a deleted schema id was added or removed twice")
	case add:
		e := deletedID{id: r.number, owner: unique.Make(r.owner)}
		copy(e.fingerprint[:], r.text)
		d[block] = slices.Insert(d[block], at, e)
	case len(d[block]) == 1:
		delete(d, block)
	default:
		d[block] = slices.Delete(d[block], at, at+1)
	}
}

func sameFingerprint(a, b string) bool { return a[:keptFingerprint] == b[:keptFingerprint] }
