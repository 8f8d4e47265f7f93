package tier

import (
	"cmp"
	"slices"
	"strings"

	"chronik/wal/remote"
)

// Fanout is the number of rows in a page.
const Fanout = 16

// State is the tiered part of a partition. The nil State is that of a partition that was never tiered.
type State struct {
	// Seq is the number of changes so far.
	Seq uint64 `json:"Seq,omitempty"`
	// Generation is the tier generation. It is incremented when tiering is turned off, which discards all objects.
	Generation uint32 `json:"Generation,omitempty"`
	// End is the offset after the last object, the tiered offset.
	End int64 `json:"End,omitempty"`
	// LocalStart is the offset below which replicas delete their segments.
	LocalStart int64 `json:"LocalStart,omitempty"`
	// MetaIndex is the latest index of the metadata log at which a leader has seen tiering turned on. A leader with
	// older metadata must not turn it off.
	MetaIndex uint64          `json:"MetaIndex,omitempty"`
	Objects   []remote.Object `json:"Objects,omitempty"`
	// Unadopted covers the objects of this tier generation that an adoption skipped. (Adoption recovers records that the
	// log has lost from the object store.) The log reuses their offsets for other records, so they do not expire when
	// the log start offset passes them. It needs feature level 4.
	Unadopted []Span `json:"Unadopted,omitempty"`
	// Replaced is the end of the last adopted object whose records differ from the local ones. It needs feature level 4.
	Replaced int64 `json:"Replaced,omitempty"`
	// Unended lists the producers with an aborted transaction whose marker lies beyond the last object. It is set only
	// if that object was adopted, and needs feature level 4.
	Unended []int64 `json:"Unended,omitempty"`
	// MarkersDue is true while an adoption has yet to append transaction markers after End. It needs feature level 4.
	MarkersDue bool `json:"MarkersDue,omitempty"`
	// SearchDue is true while an adoption has objects left to adopt. Survived is then the log end offset right after the
	// loss; any later batches were appended by the adoption. Both need feature level 4.
	SearchDue bool  `json:"SearchDue,omitempty"`
	Survived  int64 `json:"Survived,omitempty"`
}

// Change is a Raft command by which the leader updates the State. Besides Seq, MetaIndex, Differs, Unended and Survived,
// exactly one field is set.
type Change struct {
	Seq       uint64 `json:"Seq,omitempty"` // of the resulting State
	MetaIndex uint64 `json:"MetaIndex,omitempty"`
	// Append adds an object at the end.
	Append *remote.Object `json:"Append,omitempty"`
	// Differs is true if the local log holds different records at the offsets of Append.
	Differs bool `json:"Differs,omitempty"`
	// Unended is State.Unended after Append.
	Unended []int64 `json:"Unended,omitempty"`
	// Replace replaces the rows that cover the same offsets.
	Replace []remote.Object `json:"Replace,omitempty"`
	// LocalStart raises State.LocalStart.
	LocalStart int64 `json:"LocalStart,omitempty"`
	// Disable discards all objects. The log start offset must have reached LocalStart.
	Disable bool `json:"Disable,omitempty"`
	// Keep is added to State.Unadopted.
	Keep *Span `json:"Keep,omitempty"`
	// MarkersDue sets State.MarkersDue.
	MarkersDue *bool `json:"MarkersDue,omitempty"`
	// SearchDue sets State.SearchDue and State.Survived.
	SearchDue *bool `json:"SearchDue,omitempty"`
	Survived  int64 `json:"Survived,omitempty"`
}

// Value returns the state, or the zero one for nil.
func (s *State) Value() State {
	if s == nil {
		return State{}
	}
	return *s
}

// Allows reports whether a leader may propose a change, whatever its Seq.
func (s *State) Allows(c *Change, logStart int64) bool {
	v := s.Value()
	switch {
	case c.Append != nil:
		return v.End <= c.Append.Base && c.Append.Base <= max(v.End, logStart) && c.Append.Next > max(v.End, logStart)
	case len(c.Replace) > 0:
		from, to := v.span(c.Replace)
		return from < to && v.Objects[from].Base == c.Replace[0].Base &&
			v.Objects[to-1].Next == c.Replace[len(c.Replace)-1].Next
	case c.Disable:
		return v.End > 0 && logStart >= v.LocalStart
	case c.Keep != nil:
		return !slices.ContainsFunc(v.Unadopted, c.Keep.within)
	case c.MarkersDue != nil:
		return *c.MarkersDue != v.MarkersDue
	case c.SearchDue != nil:
		return *c.SearchDue != v.SearchDue
	}
	return v.LocalStart < c.LocalStart && c.LocalStart <= v.End
}

// span returns the index range [from, to) of the rows that end within the offsets that list covers.
func (s *State) span(list []remote.Object) (from, to int) {
	return remote.Find(s.Objects, list[0].Base), remote.Find(s.Objects, list[len(list)-1].Next)
}

// Apply returns the state after a change that Allows has accepted. It returns s unchanged unless c.Seq is the next one.
func (s *State) Apply(c *Change, logStart int64) *State {
	n := s.Value()
	if c.Seq != n.Seq+1 {
		return s
	}
	n.Seq, n.MetaIndex = c.Seq, max(n.MetaIndex, c.MetaIndex)
	switch {
	case c.Append != nil:
		n.Objects, n.End = append(slices.Clip(n.Objects), *c.Append), c.Append.Next
		n.Unadopted, n.Unended = narrowed(n.Unadopted, c.Append), c.Unended
		if c.Differs {
			n.Replaced = n.End
		}
	case len(c.Replace) > 0:
		from, to := n.span(c.Replace)
		n.Objects = slices.Concat(n.Objects[:from], c.Replace, n.Objects[to:])
	case c.Disable:
		n = State{Seq: n.Seq, MetaIndex: n.MetaIndex, Generation: n.Generation + 1, SearchDue: n.SearchDue, Survived: n.Survived}
	case c.Keep != nil:
		n.Unadopted = append(slices.Clip(n.Unadopted), *c.Keep)
	case c.MarkersDue != nil:
		n.MarkersDue = *c.MarkersDue
	case c.SearchDue != nil:
		n.SearchDue, n.Survived = *c.SearchDue, c.Survived
	default:
		n.LocalStart = c.LocalStart
	}
	return n.Trim(logStart)
}

// Trim returns the state without the rows below the log start offset.
func (s *State) Trim(logStart int64) *State {
	if s == nil || len(s.Objects) == 0 || s.Objects[0].Next > logStart {
		return s
	}
	n := *s
	n.Objects = slices.Clone(s.Objects[remote.Find(s.Objects, logStart):])
	return &n
}

// Bytes returns the size of the batches in all objects.
func (s *State) Bytes() (n int64) {
	for _, o := range s.Value().Objects {
		n += o.Bytes
	}
	return n
}

// Foldable returns the oldest Fanout consecutive rows of one level in the cluster's own directory, or nil. The first
// row is never among them.
func (s *State) Foldable(dir Dir) []remote.Object {
	rows := s.Value().Objects
	own := dir.String()
	run := 0
	level := ""
	for i := 1; i < len(rows); i++ {
		switch _, suffix, _ := strings.Cut(rows[i].Key, pageSuffix); {
		case rows[i].Store != "" || !strings.HasPrefix(rows[i].Key, own):
			run = 0
		case suffix != level:
			run, level = 1, suffix
		default:
			run++
		}
		if run == Fanout {
			return rows[i+1-Fanout : i+1]
		}
	}
	return nil
}

// Inherit returns the state of a partition that is restored from the store at url. Its rows refer to the source's
// objects, and it has no local segments below End.
func (s *State) Inherit(url string) *State {
	if s == nil {
		return nil
	}
	n := *s
	n.LocalStart = n.End
	n.MetaIndex = 0
	n.Objects = slices.Clone(n.Objects)
	n.Unadopted = nil
	n.SearchDue, n.Survived = false, 0 // like Unadopted, these refer to the source's prefix
	for i := range n.Objects {
		n.Objects[i].Store = cmp.Or(n.Objects[i].Store, url)
	}
	return &n
}

// Expired reports whether no future state can refer to an object of the partition: it belongs to an earlier tier
// generation, or is below the committed log start offset and not protected by Keeps. Objects of a later tier generation
// do not expire, since they may belong to a lost log with different records.
func (s *State) Expired(k Key, logStart int64) bool {
	own := s.Value().Generation
	return k.Generation < own || (k.Generation == own && k.Next <= logStart && !s.Keeps(k))
}

// Loader returns the content of a page.
type Loader func(page remote.Object) ([]remote.Object, error)

// Walk calls visit for every object that ends after an offset, in order, and for each page before its content.
func (s *State) Walk(from int64, load Loader, visit func(remote.Object) error) error {
	rows := s.Value().Objects
	for _, o := range rows[remote.Find(rows, from):] {
		if err := visit(o); err != nil {
			return err
		}
		if !o.IsPage() {
			continue
		}
		content, err := load(o)
		if err != nil {
			return err
		}
		if err := (&State{Objects: content}).Walk(from, load, visit); err != nil {
			return err
		}
	}
	return nil
}
