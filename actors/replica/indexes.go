package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/health"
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
	failed     bool // not under way: this .txn file could not be rebuilt, and has a condition
}

// rebuildRest is the pause before another attempt to rebuild an .idx file, since each one reads the whole
// segment.
const rebuildRest = time.Minute

// restoreTxns has the segment writer rebuild a damaged .txn file.
func (r *Replica) restoreTxns(ctx actor.Context, s *segment.SegmentInfo, damage *wal.CorruptionError) {
	if r.restoreIndex(ctx, index{base: s.Base, generation: s.Generation, txns: true}) {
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
	x := index{base: m.Base, generation: m.Generation, txns: m.Txns}
	if m.Incarnation != r.o.Incarnation || !slices.Contains(r.repairs.indexes, x) {
		return
	}
	r.repairs.indexes = slices.DeleteFunc(r.repairs.indexes, func(y index) bool { return y == x })
	if m.Txns {
		r.reportTxns(x, m.Why)
	}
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

// reportTxns raises a condition for a .txn file that could not be rebuilt, or ends it if why is empty.
func (r *Replica) reportTxns(x index, why string) {
	x.failed = true
	if why == "" {
		r.forgetFailedTxns(func(y index) bool { return y == x })
		return
	}
	if !slices.Contains(r.repairs.indexes, x) {
		r.repairs.indexes = append(r.repairs.indexes, x)
	}
	file := (&segment.SegmentInfo{Base: x.base, Generation: x.generation}).TxnFile()
	r.o.Node.Health.Conditions.Raise(health.DataCorrupt, health.Condition{Subject: r.txnSubject(x),
		Problem: fmt.Sprintf("partition %s: read_committed fetches fail, since %s is corrupt and cannot be rebuilt: %s",
			r.o.Name, file, why),
		Advice: "free disk space and repair the partition's corrupt segments; the next such fetch then rebuilds the file"})
}

func (r *Replica) txnSubject(x index) string { return r.damageSubject(x.base, x.generation) + ".txn" }

func (r *Replica) forgetFailedTxns(which func(index) bool) {
	r.repairs.indexes = slices.DeleteFunc(r.repairs.indexes, func(x index) bool {
		if !x.failed || !which(x) {
			return false
		}
		r.o.Node.Health.Conditions.Clear(health.DataCorrupt, r.txnSubject(x))
		return true
	})
}
