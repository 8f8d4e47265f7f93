package replica

import (
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/config"
	"chronik/raftnode"
	"chronik/wal"
)

const (
	// entryOverhead is the size of a wal.Entry and a memRow, with the spare capacity of their slices.
	entryOverhead = 160
	// keepServed is how much recently written data a replica keeps at most while another one copies its segments.
	keepServed = 16 << 20
)

// memoryOf returns the bytes that an entry keeps alive. A leader's empty entry is part of budget.ReplicaBytes.
func memoryOf(e *wal.Entry) int64 {
	if len(e.Data) == 0 {
		return 0
	}
	return int64(cap(e.Data)) + entryOverhead
}

// memoryTo returns the memory of the entries up to an index.
func (l *partitionLog) memoryTo(i wal.Index) int64 {
	if row := l.row(min(i, l.last())); row != nil {
		return row.memory
	}
	return 0
}

// droppable returns the last entry that may leave memory. After a copy, segments may be ahead of the applied entries.
func (l *partitionLog) droppable() wal.Index { return min(l.flushedTo.Index, l.pos.Index) }

// holdings is the memory of a replica's entries, by the counters of actors.Backlog and budget.Usage.
type holdings struct {
	kept, backlog, gathering, unapplied int64
	leading, unwritable                 bool
}

// holdings returns the replica's part of the node's counters.
func (f *flushing) holdings() holdings {
	if f.counted == nil {
		return holdings{}
	}
	return *f.counted
}

// hold replaces the replica's part of the node's counters.
func (f *flushing) hold(n *actors.Node, now holdings) {
	if now == f.holdings() {
		return
	}
	if f.counted == nil {
		f.counted = &holdings{}
	}
	h, b := f.counted, &n.Backlog
	n.Usage.Kept.Update(&h.kept, now.kept)
	adjust(&b.Bytes, h.backlog, now.backlog)
	adjust(&b.Gathering, h.gathering, now.gathering)
	adjust(&b.Unwritable, onlyIf(h.unwritable, h.backlog), onlyIf(now.unwritable, now.backlog))
	adjust(&b.Proposed, onlyIf(h.leading, h.unapplied), onlyIf(now.leading, now.unapplied))
	adjust(&b.Received, onlyIf(!h.leading, h.unapplied), onlyIf(!now.leading, now.unapplied))
	*h = now
}

// adjust avoids needless writes to a counter that all cores share.
func adjust(counter *atomic.Int64, was, now int64) {
	if now != was {
		counter.Add(now - was)
	}
}

func onlyIf(counts bool, bytes int64) int64 {
	if counts {
		return bytes
	}
	return 0
}

// countMemory brings the node's counters up to date, after each message.
func (r *Replica) countMemory() {
	l, f := &r.log, &r.flush
	if r.closing {
		f.hold(r.o.Node, holdings{})
		return
	}
	if l.memoryTo(l.droppable()) > f.holdings().kept { // only compact may reserve more
		r.compact()
	}
	kept, applied := l.memoryTo(l.droppable()), l.memoryTo(l.pos.Index)
	now := holdings{kept: kept, backlog: applied - kept, gathering: applied - kept,
		unapplied: l.memoryTo(l.last()) - applied, unwritable: f.failing}
	if r.g.Leading() {
		now.unapplied = max(now.unapplied, r.appends.ahead) // with the proposals that are not in the log yet
		now.leading = now.unapplied > 0
	}
	if f.busy {
		now.gathering = max(0, applied-max(kept, l.memoryTo(f.to.Index)))
	}
	f.hold(r.o.Node, now)
}

// keepRoom returns how much of the node's share this replica may keep: as a rule, and while its segments are copied.
// A quarter of the share is for the latter. Of the rest a leader leaves as much as it takes, so busy leaders end up
// with equal parts, however many are idle.
func (r *Replica) keepRoom() (usual, served int64) {
	n := r.o.Node
	if n.Backlog.Pressure() != budget.NoPressure {
		return 0, 0
	}
	share, others := n.Budget.Kept(), n.Usage.Kept.Used()-r.flush.holdings().kept
	usual, served = (share/4*3-others)/2, share-others
	// A follower needs kept entries only after an election, so it leaves four times as much as it takes. But then it must
	// send another follower what was still in the object store.
	if !r.g.Leading() && r.cfg.StoreReplication == config.StoreNone {
		usual = usual / 5 * 2
	}
	if r.g.Quiesced() { // without ticks it gives nothing back, so such replicas get half of the share at most
		usual = min(usual, max((share/4-others)/8, share/4/max(1, n.Replicas.Load())))
		served = 0
	}
	return max(usual, 0), max(served, 0)
}

// yieldKept drops kept entries if other replicas need the memory.
func (r *Replica) yieldKept() {
	if r.flush.holdings().kept == 0 {
		return
	}
	if usual, _ := r.keepRoom(); r.flush.holdings().kept > usual {
		r.compact()
	}
}

// compact removes from memory what segments have, except the newest part and the abort markers in it. Markers
// that no segment has yet belong to batches that stay in memory.
func (r *Replica) compact() {
	l := &r.log
	upTo := l.droppable()
	usual, served := r.keepRoom()
	// In a quiesced group, all reachable replicas have the whole log, except for appends in flight.
	mayLack := func(p raftnode.Peer) bool { return p.ID != r.self() && (!r.g.Quiesced() || r.o.Node.Link(p.ID) == nil) }
	if slices.ContainsFunc(r.g.Node().Peers(), mayLack) {
		upTo = l.dropToFit(min(int64(r.o.KeepBytes), usual))
	}
	// A replica that copies segments continues with what was written meanwhile.
	if r.cleaning.served != nil && r.now.Sub(*r.cleaning.served) < time.Second {
		upTo = min(upTo, max(r.g.Lately(), l.dropToFit(min(keepServed, served))))
	}
	if upTo >= l.first {
		r.g.Node().Compact(upTo)
		l.compact(upTo)
		l.stable.forget(l.memoryStart())
	}
}

// dropToFit returns the index up to which entries must go, so that the flushed ones take at most some bytes.
func (l *partitionLog) dropToFit(bytes int64) wal.Index {
	excess := l.memoryTo(l.droppable()) - bytes
	if excess <= 0 {
		return l.first - 1
	}
	return l.first + wal.Index(sort.Search(len(l.rows), func(i int) bool { return l.rows[i].memory >= excess }))
}

// lacksMemory reports whether a batch would exceed the node's share for uncommitted batches. uncounted is the size of
// the proposals since countMemory. The last eighth is for partitions that have a quorum in sync and have committed
// everything, so that they go on beside stuck ones.
func (q *proposals) lacksMemory(v *view, m *message.AppendBatch, uncounted int64) bool {
	// Coordinators have their own shares, and a sole voter waits only for the log.
	if m.Coordinator || m.Barrier || v.log.soleVoter() {
		return false
	}
	n := v.o.Node
	limit := max(n.Budget.Proposed(), n.Config().QueuedRequestBytes/2*3)
	free := limit - n.Backlog.Proposed.Load() - uncounted
	size, reserve := int64(m.Header.Size), limit/8
	if q.ahead == 0 && !v.noQuorum {
		if m.Acks == -1 { // its request's memory covers it; many stuck partitions may have taken the last eighth
			free += reserve
		}
		return min(size, reserve) > free // a larger batch must not wait for ever
	}
	return size > free-reserve
}
