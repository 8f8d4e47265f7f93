package replica

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// adoption returns records to a log that an unclean election, `recover` or a repair has left without them, and that
// the object store still has. The leader names their objects, raises the local start to their end, and moves the log
// end there with batches that have no records. It refuses appends meanwhile, since they would take those offsets.
type adoption struct {
	t         *tierLeader
	history   state                  // the log's epochs and end at the beginning
	tiered    int64                  // the tiered offset at the beginning
	producers *message.TierProducers // of the last objects, once they are read
	// searched says that no object begins at the tiered offset. resumes is where a later one does, or 0.
	searched   bool
	resumes    int64
	resumesEra uint64
	unended    []segment.AbortedTxn // of the last object
	// needsUpgrade says that a search has found records past the log end, below the feature level of placeholders.
	needsUpgrade bool
}

// lossTerm returns the first term after the log may have lost records, or 0.
func (r *Replica) lossTerm() wal.Term {
	term := r.log.end.Repaired
	// A survivor that was the only replica has lost nothing, and stays below the revival's term.
	p := r.o.Node.View.Image().ByGroup[r.o.Group].Partition
	if p != nil && p.Revival != nil && p.Revival.Term <= r.g.Role().Term {
		term = max(term, p.Revival.Term)
	}
	return term
}

// searchesStore reports whether nothing was appended since such a loss, and the store is to be asked.
func (r *Replica) searchesStore() bool {
	node, end := r.o.Node, r.log.end
	// A repair may have lost the metadata's record of the store.
	used := node.View.Image().ObjectStore != nil || end.Repaired > 0 && (node.Uploader != nil || end.Tier != nil)
	if !used || !r.cfg.Uploads() {
		return false
	}
	term := r.lossTerm()
	return term > 0 && int64(end.epochAt(end.NextOffset)) < int64(term)
}

// adopting reports whether the leader does not know yet where its log ends.
func (r *Replica) adopting() bool {
	if t := r.log.end.Tier; t != nil && t.End > int64(r.log.high) && r.lossTerm() > 0 {
		return true
	}
	if r.tiering != nil {
		return r.tiering.adoption != nil
	}
	return r.cfg.Tier.Enabled && r.g.Leading() && r.searchesStore()
}

// newAdoption returns nil if a new leader has nothing to adopt.
func newAdoption(t *tierLeader) *adoption {
	if end := t.r.log.end; t.r.searchesStore() || t.state().End > int64(end.NextOffset) {
		return &adoption{t: t, tiered: t.state().End,
			history: state{Epochs: slices.Clone(end.Epochs), NextOffset: end.NextOffset}}
	}
	return nil
}

// next fills in the next task, and reports whether there is one. It does without the store only if the topic does
// not upload.
func (a *adoption) next(ctx actor.Context, task *message.TierTask, uploads bool) bool {
	t, r, s := a.t, a.t.r, a.t.state()
	from, end := max(s.End, int64(r.log.end.LogStart)), int64(r.log.end.NextOffset)
	replaces := s.End > end || r.log.end.Repaired > 0
	task.Adopting = true
	switch {
	case !a.maySkip() && (s.End > end || a.needsUpgrade && uploads):
		t.reportHeld("that needs feature level 4", "run `chronik-server cluster upgrade`")
		return false
	case !uploads:
	case r.o.Node.Uploader == nil:
		t.reportHeld("this node has no object store", "restart it with --object-store")
		return false
	case !a.searched:
		return a.search(ctx, task, from, end)
	case a.resumes > from:
		task.Era = a.resumesEra // a later era would supersede the objects that follow
		return a.bridge(ctx, task, from, end)
	case replaces && t.nextRelease(task, min(s.End, end)):
		return true
	case replaces && a.replay(task):
		return true
	}
	if replaces && a.maySkip() {
		a.adoptProducers(ctx)
	}
	if s.End > end {
		r.o.Node.Env.Log.Info("records adopted from the object store", "partition", r.o.Name,
			"start_offset", end, "end_offset", s.End)
		t.propose(ctx, tier.Change{LocalStart: s.End})
		a.skipTo(ctx, s.End)
		// All transactions in an object have ended, and it lists the aborted ones. These markers hide no record.
		a.endTransactions(ctx, s.End, true)
		for _, txn := range a.unended {
			a.mark(ctx, kafka.ProducerID(txn.Producer), false)
		}
	}
	t.adoption = nil
	t.clear()
	return false
}

// search asks for the objects that continue the log. They are compared with its segments.
func (a *adoption) search(ctx actor.Context, task *message.TierTask, from, end int64) bool {
	r, tiered := a.t.r, a.t.state().End
	im := r.o.Node.View.Image()
	if r.log.flushed.NextOffset < a.history.NextOffset {
		r.release(ctx, &message.ReleaseLog{UpTo: r.pos.Index})
		return false
	}
	task.Search = &message.TierSearch{From: from, Tiered: tiered, LogEnd: end, First: tiered == 0,
		Era: a.era(), HasEra: im.Fence().HasEra, Survived: int64(a.history.NextOffset),
		Repaired: r.log.end.Repaired == r.lossTerm(),
		EpochAt:  func(o int64) kafka.LeaderEpoch { return a.history.epochAt(kafka.Offset(o)) }}
	return true
}

// era returns the cluster's era at the loss.
func (a *adoption) era() uint64 {
	r := a.t.r
	im := r.o.Node.View.Image()
	if p := im.ByGroup[r.o.Group].Partition; p != nil && p.Revival != nil && p.Revival.Term == r.lossTerm() {
		return p.Revival.Era
	}
	return im.Fence().Era()
}

// replayBytes is after how much of the newest objects no further one is read for its producers. Writes wait for it.
const replayBytes = 256 << 20

// replay asks for the producers of the newest objects. Those that end in an earlier era may be from before a rollback:
// their producer ids are used again, and a new batch must not pass for a retry.
func (a *adoption) replay(task *message.TierTask) bool {
	rows := a.t.state().Objects
	i := len(rows)
	if a.producers != nil || i == 0 || !a.maySkip() || task.Dir.EraOf(&rows[i-1]) < a.era() {
		return false
	}
	for size := int64(0); i > 0 && size < replayBytes; i-- {
		o := &rows[i-1]
		if o.IsPage() || o.Store != "" || o.Next <= min(a.tiered, int64(a.history.NextOffset)) {
			break
		}
		task.Replay, size = rows[i-1:], size+o.Size
	}
	return task.Replay != nil
}

// adoptProducers precedes the placeholders, so that the next leader repeats it if they are not committed.
func (a *adoption) adoptProducers(ctx actor.Context) {
	r := a.t.r
	found := cmp.Or(a.producers, &message.TierProducers{From: math.MaxInt64})
	replaced := min(found.From, kafka.Offset(a.tiered))
	if r.log.end.Repaired == r.lossTerm() || a.t.state().End <= int64(r.log.end.NextOffset) {
		replaced = math.MaxInt64
	}
	unissued := r.o.Node.View.Image().NextProducer
	maps.DeleteFunc(found.Batches, func(id kafka.ProducerID, _ []batch.Header) bool { return id >= unissued })
	for _, c := range r.log.end.Producers.adopted(replaced, found.Batches) {
		r.command(ctx, c)
	}
}

// maySkip reports whether the log may have placeholders, which older releases would serve in place of the records.
func (a *adoption) maySkip() bool { return a.t.r.o.Node.View.Image().AtLeast(cluster.Level4) }

// bridge deals with the offsets before the next object: it uploads those that the log has, and skips the others.
func (a *adoption) bridge(ctx actor.Context, task *message.TierTask, from, end int64) bool {
	r, to := a.t.r, a.resumes
	if local := int64(r.log.localStart()); len(r.log.segments) > 0 && from < max(local, r.log.segments[0].Base) {
		to = min(to, max(local, r.log.segments[0].Base))
	} else if from < end {
		a.endTransactions(ctx, math.MaxInt64, false) // their outcome is lost, and they would hold up the upload
		a.roll(ctx)
		return a.t.nextSegment(ctx, task)
	}
	r.o.Node.Env.Log.Warn("skipping offsets that neither the log nor the object store has", "partition", r.o.Name,
		"start_offset", from, "end_offset", to)
	if from > int64(r.log.end.LogStart) {
		task.From, task.To, task.Empty = from, to, true
		return true
	}
	a.skipTo(ctx, to)
	r.command(ctx, command{Kind: cmdAdvanceLogStart, Offset: kafka.Offset(to)})
	a.searched = false
	return a.next(ctx, task, true)
}

// found logs the result of a search.
func (a *adoption) found(ctx actor.Context, f *message.TierFound) {
	t, end := a.t, int64(a.t.r.log.end.NextOffset)
	n := len(f.Objects)
	a.needsUpgrade = !a.maySkip() && (f.Resumes > end || n > 0 && f.Objects[n-1].Next > end)
	if a.needsUpgrade {
		return
	}
	for t.state().End == 0 && t.state().Generation < f.Generation {
		t.r.command(ctx, command{Kind: cmdTier, Tier: &tier.Change{Seq: t.state().Seq + 1, Disable: true}})
	}
	if a.maySkip() {
		for _, span := range f.Unadopted {
			t.propose(ctx, tier.Change{Keep: &span})
		}
	}
	for _, o := range f.Objects {
		t.propose(ctx, tier.Change{Append: &o.Object, MetaIndex: uint64(t.r.o.Node.View.Image().Index)})
		a.unended = o.Unended
	}
	a.searched, a.resumes, a.resumesEra = len(f.Objects) == 0, f.Resumes, f.ResumesEra
}

func (a *adoption) roll(ctx actor.Context) {
	if r := a.t.r; r.log.end.OpenBytes > 0 {
		r.command(ctx, command{Kind: cmdRoll})
	}
}

// skipTo moves the log end forward.
func (a *adoption) skipTo(ctx actor.Context, offset int64) {
	for r := a.t.r; int64(r.log.end.NextOffset) < offset; a.roll(ctx) {
		a.roll(ctx)
		a.append(ctx, batch.BuildPlaceholder(int32(min(offset-int64(r.log.end.NextOffset), math.MaxInt32))))
	}
}

// endTransactions ends the open transactions that began before an offset.
func (a *adoption) endTransactions(ctx actor.Context, before int64, commit bool) {
	all := a.t.r.log.end.Producers
	for _, id := range all.ids() {
		if p := all[id]; p.Open && int64(p.TxnFirst) < before {
			a.mark(ctx, id, commit)
		}
	}
}

func (a *adoption) mark(ctx actor.Context, id kafka.ProducerID, commit bool) {
	r, who := a.t.r, batch.Producer{ID: id}
	if p := r.log.end.Producers[id]; p != nil {
		who.Epoch = p.Epoch
	}
	a.append(ctx, batch.BuildMarker(who, batch.Marker{Commit: commit}, kafka.Timestamp(r.now.UnixMilli())))
}

func (a *adoption) append(ctx actor.Context, raw []byte) {
	r := a.t.r
	batch.Stamp(raw, r.log.end.NextOffset, r.epoch())
	h, _ := batch.ParseHeader(raw)
	r.log.end.applyBatch(&h, raw)
	r.ahead += int64(h.Size)
	r.queue = append(r.queue, &pendingAppend{base: h.BaseOffset})
	r.g.Propose(ctx, raw)
}
