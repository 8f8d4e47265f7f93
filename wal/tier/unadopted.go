package tier

import (
	"slices"

	"chronik/wal/remote"
)

// Span selects the segment objects of one era that lie within the offsets [Base, Next) and whose branch is below Branch.
type Span struct {
	Era    uint64 `json:"Era,omitempty"`
	Base   int64  `json:"Base,omitempty"`
	Next   int64  `json:"Next,omitempty"`
	Branch uint64 `json:"Branch,omitempty"`
	// Hash, if set, narrows the span to one object.
	Hash string `json:"Hash,omitempty"`
	// Unsearched marks an adoption that ended without finishing its search of the store. The span then ignores Era and Next,
	// and selects all objects that end after Base and whose branch is below Branch.
	Unsearched bool `json:"Unsearched,omitempty"`
}

// Span returns the span of just this object.
func (k Key) Span() Span {
	return Span{Era: k.Era, Base: k.Base, Next: k.Next, Branch: k.Branch + 1, Hash: k.Hash}
}

// within reports whether o makes s redundant. An unsearched span may shrink, so it can subsume only another unsearched span.
func (s Span) within(o Span) bool {
	return s.Unsearched == o.Unsearched && s.Era == o.Era && s.Branch <= o.Branch &&
		o.Base <= s.Base && s.Next <= o.Next && (o.Hash == "" || o.Hash == s.Hash)
}

func (k Key) in(s Span) bool {
	if s.Unsearched {
		return k.Branch < s.Branch && k.Next > s.Base
	}
	return k.Span().within(s)
}

// narrowed returns a copy of spans, updated for the appended object o. If o is the first object of an unsearched span, a
// later search has adopted it, so that span now begins after o.
func narrowed(spans []Span, o *remote.Object) []Span {
	spans = slices.Clone(spans)
	for i, s := range spans {
		if k, ok := ParseKey(o.Key); ok && s.Unsearched && k.in(s) && k.Base <= s.Base {
			spans[i].Base = k.Next
		}
	}
	return spans
}

// Branch returns the branch for new objects, which no span covers.
func (s *State) Branch() (branch uint64) {
	for _, span := range s.Value().Unadopted {
		branch = max(branch, span.Branch)
	}
	return branch
}

// Keeps reports whether an adoption may have skipped an object. The log start offset does not expire such an object.
func (s *State) Keeps(k Key) bool {
	return s != nil && k.Generation == s.Generation && k.Level == 0 && slices.ContainsFunc(s.Unadopted, k.in)
}
