package remote

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"sort"
)

// Object describes a range of a partition's log in an object store. It is either batches or, if Objects is not 0, a
// page: a list of further descriptors.
type Object struct {
	// Store is the URL of the prefix that holds the object; empty for the cluster's own.
	Store string `json:"Store,omitempty"`
	Key   string `json:"Key,omitempty"`
	// At is the byte position at which the object's Size bytes begin. Several objects may be packed under one key.
	At   int64 `json:"At,omitempty"`
	Size int64 `json:"Size,omitempty"`
	// IndexSize is the size of the index at its end, and Hash the hash of that index, or of the whole page.
	IndexSize int64  `json:"IndexSize,omitempty"`
	Hash      string `json:"Hash,omitempty"`

	// The object covers the offsets [Base, Next).
	Base         int64 `json:"Base,omitempty"`
	Next         int64 `json:"Next,omitempty"`
	Bytes        int64 `json:"Bytes,omitempty"` // of its batches
	Batches      int64 `json:"Batches,omitempty"`
	MaxTimestamp int64 `json:"MaxTimestamp,omitempty"` // -1: no records
	// Compacted is true if its offsets may have gaps.
	Compacted bool `json:"Compacted,omitempty"`
	// Gap is how many offsets there are between its last batch and Next.
	Gap int64 `json:"Gap,omitempty"`
	// Objects is the number of descriptors in a page. The fields from Base on are their totals.
	Objects int `json:"Objects,omitempty"`
}

// IsPage reports whether the object is a list of descriptors.
func (o *Object) IsPage() bool { return o.Objects > 0 }

// Name returns the key, with the store if that is a foreign one.
func (o *Object) Name() string {
	if o.Store == "" {
		return o.Key
	}
	return o.Store + "/" + o.Key
}

// FileName returns the last path element of the object's key. It includes the hash, so it is unique to the content.
func (o *Object) FileName() string { return fmt.Sprintf("%020d-%020d-%s", o.Base, o.Next, o.Hash) }

// Find returns the position of the first object that ends after an offset, or the length of the list.
func Find(list []Object, offset int64) int {
	return sort.Search(len(list), func(i int) bool { return list[i].Next > offset })
}

// End returns the offset after the last batch in list, or the base offset if there is no batch. list must not be empty.
func End(list []Object) int64 {
	i := len(list) - 1
	for i > 0 && list[i].Batches == 0 {
		i--
	}
	return list[i].Next - list[i].Gap
}

// CorruptionError reports that an object's bytes do not match its descriptor.
type CorruptionError struct {
	Object   string
	Position int64 // includes Object.At
	What     string
}

func (e *CorruptionError) Error() string {
	return fmt.Sprintf("object %s is corrupt at byte %d: %s", e.Object, e.Position, e.What)
}

func (o *Object) corrupt(pos int64, format string, args ...any) error {
	return &CorruptionError{Object: o.Name(), Position: o.At + pos, What: fmt.Sprintf(format, args...)}
}

func hashOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}
