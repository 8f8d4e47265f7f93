package replica

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/segment"
)

// index is a segment's .idx or .txn file that is being rebuilt. It is derived from the batches, so no peer is
// needed. Until it is finished, fetches that need it are refused.
type index struct {
	base       int64
	generation uint32
	txns       bool
}

// rebuildRest is the pause before another attempt to rebuild an .idx file, since each one reads the whole
// segment.
const rebuildRest = time.Minute

// restoreTxns has the segment writer rebuild a damaged .txn file.
func (r *Replica) restoreTxns(ctx actor.Context, s *segment.SegmentInfo, damage *wal.CorruptionError) {
	if r.restoreIndex(ctx, index{s.Base, s.Generation, true}) {
		r.o.Node.Env.Log.Error("corrupt aborted-transaction index; rebuilding it",
			"partition", r.o.Name, "file", damage.File, "offset", damage.Offset, "error", damage.What)
		r.o.Node.Metrics.GetOrCreateCounter("chronik_segments_damaged_total").Inc()
	}
}

// restoreIndex has the segment writer rebuild an index. It returns false if that is under way.
func (r *Replica) restoreIndex(ctx actor.Context, x index) bool {
	if r.closing || slices.Contains(r.repairs.indexes, x) {
		return false
	}
	r.repairs.indexes = append(r.repairs.indexes, x)
	ctx.Send(r.o.Node.SegmentWriter, &message.RestoreIndex{Owner: ctx.Self(), Incarnation: r.o.Incarnation, Group: r.o.Group, Base: x.base, Generation: x.generation, Txns: x.txns})
	return true
}

// indexRestored handles the result. A .txn file that could not be rebuilt is tried again when the damage is
// found again.
func (r *Replica) indexRestored(m *message.IndexRestored) {
	x := index{m.Base, m.Generation, m.Txns}
	if m.Incarnation != r.o.Incarnation || !slices.Contains(r.repairs.indexes, x) {
		return
	}
	r.repairs.indexes = slices.DeleteFunc(r.repairs.indexes, func(y index) bool { return y == x })
	if m.Why != "" {
		r.o.Node.Env.Log.Warn("cannot rebuild corrupt index; will retry",
			"partition", r.o.Name, "segment", m.Base, "txns", m.Txns, "error", m.Why)
		return
	}
	r.o.Node.Env.Log.Info("rebuilt corrupt index", "partition", r.o.Name, "segment", m.Base, "txns", m.Txns)
	r.o.Node.Metrics.GetOrCreateCounter("chronik_segments_repaired_total").Inc()
	if !m.Txns { // all batches were read for it, and verified
		r.log.inSegments(&m.Result)
		r.sound(m.Base, m.Generation)
	}
}
