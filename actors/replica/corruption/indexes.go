package corruption

import (
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/health"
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
func (t *Tracker) restoreTxns(ctx actor.Context, v View, s *segment.SegmentInfo, damage *wal.CorruptionError) {
	if t.restoreIndex(ctx, v, index{base: s.Base, generation: s.Generation, txns: true}) {
		t.o.Node.Env.Log.Error("corrupt aborted-transaction index; rebuilding it",
			"partition", t.o.Name, "file", damage.File, "offset", damage.Offset, "error", damage.What)
		t.o.Node.Metrics.GetOrCreateCounter("chronik_segments_damaged_total").Inc()
	}
}

// restoreIndex has the segment writer rebuild an index. It returns false if that is under way.
func (t *Tracker) restoreIndex(ctx actor.Context, v View, x index) bool {
	if v.Closing || slices.Contains(t.indexes, x) {
		return false
	}
	t.indexes = append(t.indexes, x)
	ctx.Send(t.o.Node.SegmentWriter, &message.RestoreIndex{Owner: ctx.Self(), Incarnation: t.o.Incarnation, Group: t.o.Group, Base: x.base, Generation: x.generation, Txns: x.txns})
	return true
}

// IndexRestored handles the result. A .txn file that could not be rebuilt is tried again when the damage is
// found again. It reports whether m.Result has the replica's segments from now on.
func (t *Tracker) IndexRestored(m *message.IndexRestored) bool {
	x := index{base: m.Base, generation: m.Generation, txns: m.Txns}
	if m.Incarnation != t.o.Incarnation || !slices.Contains(t.indexes, x) {
		return false
	}
	t.indexes = slices.DeleteFunc(t.indexes, func(y index) bool { return y == x })
	if m.Txns {
		t.reportTxns(x, m.Why)
	}
	if m.Why != "" {
		t.o.Node.Env.Log.Warn("cannot rebuild corrupt index; will retry",
			"partition", t.o.Name, "segment", m.Base, "txns", m.Txns, "error", m.Why)
		return false
	}
	t.o.Node.Env.Log.Info("rebuilt corrupt index", "partition", t.o.Name, "segment", m.Base, "txns", m.Txns)
	t.o.Node.Metrics.GetOrCreateCounter("chronik_segments_repaired_total").Inc()
	if !m.Txns { // all batches were read for it, and verified
		t.Sound(m.Base, m.Generation)
	}
	return !m.Txns
}

// reportTxns raises a condition for a .txn file that could not be rebuilt, or ends it if why is empty.
func (t *Tracker) reportTxns(x index, why string) {
	x.failed = true
	if why == "" {
		t.forgetFailedTxns(func(y index) bool { return y == x })
		return
	}
	if !slices.Contains(t.indexes, x) {
		t.indexes = append(t.indexes, x)
	}
	file := (&segment.SegmentInfo{Base: x.base, Generation: x.generation}).TxnFile()
	t.o.Node.Health.Conditions.Raise(health.DataCorrupt, health.Condition{Subject: t.txnSubject(x),
		Problem: fmt.Sprintf("partition %s: read_committed fetches fail, since %s is corrupt and cannot be rebuilt: %s",
			t.o.Name, file, why),
		Advice: "free disk space and repair the partition's corrupt segments; the next such fetch then rebuilds the file"})
}

func (t *Tracker) txnSubject(x index) string { return t.damageSubject(x.base, x.generation) + ".txn" }

func (t *Tracker) forgetFailedTxns(which func(index) bool) {
	t.indexes = slices.DeleteFunc(t.indexes, func(x index) bool {
		if !x.failed || !which(x) {
			return false
		}
		t.o.Node.Health.Conditions.Clear(health.DataCorrupt, t.txnSubject(x))
		return true
	})
}
