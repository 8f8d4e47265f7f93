package broker

import (
	"cmp"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/node/budget"
	"chronik/actors/replica"
	"chronik/wal"
	"chronik/wal/segment"
)

// loadLog reads the entries that recovery has left on disk. If they do not fit, as after a restart with less memory, it
// first moves committed entries to segments, beginning with the largest logs. last is the stored metadata.
func (st *opened) loadLog(o Options, last *cluster.Image) error {
	groups, limit := st.recovery.Groups, st.log.Sharing().Options.LoadBytes
	sizes, excess := map[wal.GroupID]int64{}, -limit
	for id, g := range groups {
		for i := range g.Entries {
			sizes[id] += g.Size(i)
		}
		excess += sizes[id]
	}
	ids := slices.SortedFunc(maps.Keys(sizes), func(a, b wal.GroupID) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a, b))
	})
	var stored map[wal.GroupID]*segment.SegmentState
	if excess > 0 && last != nil {
		o.Env.Log.Info("flushing recovered records that do not fit into memory", "size", budget.Size(excess))
		if last.AtLeast(cluster.Level3) {
			st.segments.Share()
		}
		stored = st.segments.Groups()
	}
	for _, id := range ids {
		g, flushed := groups[id], 0
		if excess > 0 && st.mayFlush(id, last) {
			var err error
			flushed, err = replica.FlushRecovered(g, stored[id], st.segments, limit/8)
			if err != nil {
				return err
			}
		}
		if err := g.Load(flushed, len(g.Entries)); err != nil {
			return err
		}
		excess -= sizes[id] - int64(wal.BytesOf(g.Entries))
	}
	return nil
}

// mayFlush reports whether a group is an intact replica of a known partition. Other data stays as it was found.
func (st *opened) mayFlush(id wal.GroupID, last *cluster.Image) bool {
	birth := st.recovery.Groups[id].Birth
	return id != wal.MetaGroup && last != nil && birth != nil && metadata.Names(last, birth) && len(st.segments.Damaged[id]) == 0
}
