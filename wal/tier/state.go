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
	// Generation rises when tiering is turned off, which discards all objects.
	Generation uint32 `json:"Generation,omitempty"`
	// End is the offset after the last object, the tiered offset.
	End int64 `json:"End,omitempty"`
	// LocalStart is the offset below which replicas delete their segments.
	LocalStart int64 `json:"LocalStart,omitempty"`
	// MetaIndex is the latest index of the metadata log at which a leader has seen tiering turned on. A leader with
	// older metadata must not turn it off.
	MetaIndex uint64          `json:"MetaIndex,omitempty"`
	Objects   []remote.Object `json:"Objects,omitempty"`
	// Unadopted has the objects of this generation that an adoption has passed over. Their offsets go to other records,
	// so the log start offset says nothing about them. It needs feature level 4.
	Unadopted []Span `json:"Unadopted,omitempty"`
	// Replaced is the end of the last adopted object whose records differ from the local ones. It needs feature level 4.
	Replaced int64 `json:"Replaced,omitempty"`
	// Unended has the producers whose aborted transactions have their markers after the last object, if that was adopted.
	// It needs feature level 4.
	Unended []int64 `json:"Unended,omitempty"`
	// MarkersDue says that an adoption has yet to append transaction markers after End. It needs feature level 4.
	MarkersDue bool `json:"MarkersDue,omitempty"`
	// SearchDue says that an adoption has objects left, although it may have appended batches from offset Survived on.
	// Both need feature level 4.
	SearchDue bool  `json:"SearchDue,omitempty"`
	Survived  int64 `json:"Survived,omitempty"`
}

// Change is a command of the leader. Besides Seq, MetaIndex, Differs and Unended, one field is set.
type Change struct {
	Seq       uint64 `json:"Seq,omitempty"` // of the resulting State
	MetaIndex uint64 `json:"MetaIndex,omitempty"`
	// Append adds an object at the end.
	Append *remote.Object `json:"Append,omitempty"`
	// Differs says that the log has other records at the offsets of Append.
	Differs bool `json:"Differs,omitempty"`
	// Unended is State.Unended after Append.
	Unended []int64 `json:"Unended,omitempty"`
	// Replace takes the place of the rows that stand for the same offsets.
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

// span returns the positions of the rows that end within the offsets of a list.
func (s *State) span(list []remote.Object) (from, to int) {
	return remote.Find(s.Objects, list[0].Base), remote.Find(s.Objects, list[len(list)-1].Next)
}

// Apply returns the state after a change that Allows has accepted.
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
	rows, own, run, level := s.Value().Objects, dir.String(), 0, ""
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

// Inherit returns the state for a partition that is restored from the store at a URL, without local segments below End.
func (s *State) Inherit(url string) *State {
	if s == nil {
		return nil
	}
	n := *s
	n.LocalStart, n.MetaIndex, n.Objects, n.Unadopted = n.End, 0, slices.Clone(n.Objects), nil
	n.SearchDue, n.Survived = false, 0 // the restored partition has another prefix
	for i := range n.Objects {
		n.Objects[i].Store = cmp.Or(n.Objects[i].Store, url)
	}
	return &n
}

// Expired reports whether an object of the partition can never be named again, because it is below the committed log
// start offset or of an earlier generation. A later generation may be that of a lost log, with other records.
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
