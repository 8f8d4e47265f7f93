package remote

import (
	"encoding/json"
	"fmt"

	"chronik/wal"
)

// page is the content of an object that lists others.
type page struct {
	Version int      `json:"Version,omitempty"`
	Objects []Object `json:"Objects,omitempty"`
}

// EncodePage returns the descriptor, without a key, and the bytes of a page. The list must not be empty, and each
// object must begin where the one before ends. It may contain pages.
func EncodePage(list []Object) (Object, []byte) {
	o, ok := total(list)
	b, err := json.Marshal(page{version, list})
	if !ok || err != nil {
		panic(fmt.Sprintf("BUG: a page of %d objects is empty, has a gap or does not encode: %v", len(list), err))
	}
	o.Size, o.Hash = int64(len(b)), hashOf(b)
	return o, b
}

// total sums up a list, and reports whether it is a contiguous range.
func total(list []Object) (o Object, ok bool) {
	if len(list) == 0 {
		return o, false
	}
	o = Object{Base: list[0].Base, Next: list[0].Base, MaxTimestamp: -1, Objects: len(list)}
	for i := range list {
		x := &list[i]
		if x.Base != o.Next || x.Next < x.Base {
			return o, false
		}
		o.Next = x.Next
		o.Bytes += x.Bytes
		o.Batches += x.Batches
		o.MaxTimestamp, o.Compacted = max(o.MaxTimestamp, x.MaxTimestamp), o.Compacted || x.Compacted
	}
	o.Gap = o.Next - End(list)
	return o, true
}

// DecodePage verifies and decodes a page. Descriptors with an empty Store inherit the page's.
func DecodePage(o Object, b []byte) ([]Object, error) {
	if hashOf(b) != o.Hash {
		return nil, o.corrupt(0, "hash mismatch in the page")
	}
	var p page
	if err := json.Unmarshal(b, &p); err != nil {
		return nil, o.corrupt(0, "invalid page: %v", err)
	}
	if p.Version != version {
		return nil, fmt.Errorf("object %s: %w %d (supported: %d)", o.Name(), wal.ErrUnknownVersion, p.Version, version)
	}
	if t, ok := total(p.Objects); !ok || t.Base != o.Base || t.Next != o.Next || t.Objects != o.Objects {
		return nil, o.corrupt(0, "the page does not list %d objects for offsets %d to %d", o.Objects, o.Base, o.Next)
	}
	for i := range p.Objects {
		if x := &p.Objects[i]; x.Store == "" {
			x.Store = o.Store
		}
	}
	return p.Objects, nil
}
