package tier

import (
	"path"
	"sort"
	"strings"

	"chronik/wal/remote"
)

// Has reports whether a row is in the directory, under the cluster's own prefix.
func (d Dir) Has(o *remote.Object) bool { return o.Store == "" && strings.HasPrefix(o.Key, d.String()) }

// Coverage is the set of offsets that the segment objects of a directory cover.
type Coverage struct{ runs [][2]int64 }

// Add adds the offsets of a segment object, and ignores pages. Keys must arrive in listing order.
func (c *Coverage) Add(k Key) {
	switch n := len(c.runs); {
	case k.Level > 0:
	case n > 0 && k.Base <= c.runs[n-1][1]:
		c.runs[n-1][1] = max(c.runs[n-1][1], k.Next)
	default:
		c.runs = append(c.runs, [2]int64{k.Base, k.Next})
	}
}

// Has reports whether the offsets [from, to) are covered.
func (c *Coverage) Has(from, to int64) bool {
	i := sort.Search(len(c.runs), func(i int) bool { return c.runs[i][1] >= to })
	return i < len(c.runs) && c.runs[i][0] <= from
}

// StillNames reports whether s may still refer to o, an object of an earlier state, either as a row or through a page.
// If not, o has expired or was replaced by a copy.
func (s *State) StillNames(o *remote.Object, logStart int64) bool {
	rows := s.Value().Objects
	i := remote.Find(rows, o.Next-1)
	if o.Next <= logStart || i == len(rows) || rows[i].Store != o.Store {
		return false
	}
	row := &rows[i]
	contains := row.IsPage() && row.Base <= o.Base && row.Next-row.Base > o.Next-o.Base
	return row.Key == o.Key || (contains && path.Dir(row.Key) == path.Dir(o.Key))
}
