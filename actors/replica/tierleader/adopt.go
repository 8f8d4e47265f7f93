package tierleader

import (
	"cmp"
	"maps"
	"math"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal/tier"
)

// History describes the log at the start of an adoption. Tiered is its tiered offset, and End its log end offset.
type History struct {
	Tiered, End int64
	// MarkersOnly is true if an earlier leader has finished every step that needs the object store.
	MarkersOnly bool
	// EpochAt returns the leader epoch of a record. Any goroutine may call it.
	EpochAt func(offset int64) kafka.LeaderEpoch
}

// adoption recovers records that a log has lost in an unclean election, `recover` or a repair, but that the object store
// still holds. The leader adds their objects to the tier state, raises the local start offset to their end, and advances
// the log end there with placeholders: batches without records. It refuses appends meanwhile, since they would reuse
// those offsets.
type adoption struct {
	node      *actors.Node
	health    *reporter
	history   History
	ended     bool
	producers *message.TierProducers // of the last objects, once they are read
	// searched is true if the last search found no object that begins at the tiered offset. resumes is then the base
	// offset of the first object after the gap, or 0 if there is none; resumesEra is that object's era.
	searched   bool
	resumes    int64
	resumesEra uint64
	// needsUpgrade is true if a search has found records that the log lacks, but the feature level is too low to adopt them.
	needsUpgrade bool
	failures     int // consecutive failed tasks
}

// count notes the outcome of a task.
func (a *adoption) count(err error) {
	a.failures++
	if err == nil {
		a.failures = 0
	}
}

// next fills in the next task, and reports whether there is one. With remote.log.copy.disable set, the adoption ends
// early if the node has no store or the store keeps failing. That setting may predate the loss, so the unadopted objects
// are kept.
func (a *adoption) next(p *Plan, task *message.TierTask, cfg *config.Topic) bool {
	s := p.Tier.Value()
	from, end := max(s.End, p.Start), p.End
	replacesEnd := s.End > end || (s.Replaced == end && end > 0)
	replaces := !a.history.MarkersOnly && (replacesEnd || p.Repaired > 0 || a.differs(p))
	task.Adopting = true
	switch {
	case !p.maySkip() && (s.End > end || (a.needsUpgrade && cfg.Tiered())):
		a.health.reportHeld(p, task, "that needs feature level 4", remedy.Advise("run %s", remedy.Upgrade.With()))
		return false
	case !cfg.Tiered(), a.history.MarkersOnly:
	case cfg.Tier.CopyDisabled && p.maySkip() && (a.node.Uploader == nil || a.failures >= reportedFailures):
		a.node.Env.Log.Warn("ending adoption without the object store; keeping unadopted objects", "partition", p.Name,
			"start_offset", from)
		p.propose(tier.Change{Keep: &tier.Span{Unsearched: true, Base: from, Branch: uint64(p.LossTerm)}})
	case a.node.Uploader == nil:
		a.health.reportHeld(p, task, "this node has no object store", remedy.Advise("restart it with --object-store"))
		return false
	case !a.searched:
		return a.search(p, task, from, end)
	case a.resumes > from:
		task.Era = a.resumesEra // a later era would supersede the objects that follow
		return a.bridge(p, task, cfg, from, end)
	case replaces && p.nextRelease(task, min(s.End, end)):
		return true
	case replaces && a.replay(p, task):
		return true
	}
	if replaces && p.maySkip() {
		a.adoptProducers(p)
	}
	if replacesEnd {
		a.node.Env.Log.Info("records adopted from the object store", "partition", p.Name,
			"start_offset", end, "end_offset", s.End)
		p.propose(tier.Change{MarkersDue: new(true)})
		p.propose(tier.Change{LocalStart: s.End})
	}
	p.propose(tier.Change{SearchDue: new(false)})
	if p.Tier.Value().MarkersDue {
		p.finishAdoption()
	}
	a.ended = true
	a.health.clear()
	return false
}

// finishAdoption moves the log end past the objects, and ends their transactions. The next leader may repeat it: no
// producer can append while markers are due, and a second abort marker changes nothing.
func (p *Plan) finishAdoption() {
	s := p.Tier.Value()
	if s.End == p.End {
		p.add(Roll{}) // new records must not share a segment with replaced ones, or with a placeholder
	}
	p.skipTo(s.End)
	// All transactions in an object have ended, and it lists the aborted ones. These markers hide no record.
	p.add(EndTransactions{Before: s.End, Commit: true})
	for _, id := range s.Unended {
		p.add(Abort{kafka.ProducerID(id)})
	}
	p.propose(tier.Change{MarkersDue: new(false)})
}

// differs reports whether this adoption, or an interrupted one that it resumes, has adopted objects whose records differ
// from the local ones.
func (a *adoption) differs(p *Plan) bool {
	s := p.Tier.Value()
	return s.Replaced > min(a.history.Tiered, max(s.LocalStart, p.Start)) || (s.Replaced > 0 && s.Replaced == p.End)
}

// search fills in a task that finds the objects that continue the log. The task compares them with local segments, so
// search requests a flush and returns false until the surviving log is in segments.
func (a *adoption) search(p *Plan, task *message.TierTask, from, end int64) bool {
	tiered := p.Tier.Value().End
	if p.Flushed < a.history.End {
		p.add(Flush{})
		return false
	}
	task.Search = &message.TierSearch{From: from, Tiered: tiered, LogEnd: end, First: tiered == 0,
		Era: p.LossEra, HasEra: p.Image.Fence().HasEra, Survived: a.history.End,
		Repaired: p.Repaired == p.LossTerm,
		EpochAt:  a.history.EpochAt}
	return true
}

// replayBytes is a soft limit on the bytes that are read to rebuild producer state. Appends wait for these reads.
const replayBytes = 256 << 20

// replay fills in a task that rebuilds producer state from the newest objects, and reports whether one is needed.
// Nothing is replayed if the last object is from an era before that of the loss. It may predate a rollback, after which
// producer ids are reused, and a new batch must not be mistaken for a retry.
func (a *adoption) replay(p *Plan, task *message.TierTask) bool {
	rows := p.Tier.Value().Objects
	i := len(rows)
	if a.producers != nil || i == 0 || !p.maySkip() || task.Dir.EraOf(&rows[i-1]) < p.LossEra {
		return false
	}
	for size := int64(0); i > 0 && size < replayBytes; i-- {
		o := &rows[i-1]
		if o.IsPage() || o.Store != "" || (o.Next <= min(a.history.Tiered, a.history.End) && !a.differs(p)) {
			break
		}
		task.Replay, size = rows[i-1:], size+o.Size
	}
	return task.Replay != nil
}

// adoptProducers plans to install the replayed producer state. It must precede the placeholders, so that the next leader
// repeats it if they are not committed.
func (a *adoption) adoptProducers(p *Plan) {
	found := cmp.Or(a.producers, &message.TierProducers{From: math.MaxInt64})
	replaced := min(found.From, kafka.Offset(a.history.Tiered))
	if p.Repaired == p.LossTerm || (p.Tier.Value().End <= p.End && !a.differs(p)) {
		replaced = math.MaxInt64
	}
	unissued := p.Image.NextProducer
	maps.DeleteFunc(found.Batches, func(id kafka.ProducerID, _ []batch.Header) bool { return id >= unissued })
	p.add(AdoptProducers{replaced, found.Batches})
}

// bridge closes the gap before the next object: it uploads the offsets that the log holds, and skips the others. It
// reports whether it has filled in task.
func (a *adoption) bridge(p *Plan, task *message.TierTask, cfg *config.Topic, from, end int64) bool {
	if p.maySkip() {
		p.propose(tier.Change{SearchDue: new(true), Survived: a.history.End})
	}
	to := a.resumes
	if local := p.LocalStart; len(p.Segments) > 0 && from < max(local, p.Segments[0].Base) {
		to = min(to, max(local, p.Segments[0].Base))
	} else if from < end {
		p.add(EndTransactions{Before: math.MaxInt64}) // their outcome is lost, and they would hold up the upload
		p.add(Roll{})
		return p.nextSegment(task)
	}
	a.node.Env.Log.Warn("skipping offsets that neither the log nor the object store has", "partition", p.Name,
		"start_offset", from, "end_offset", to)
	if from > p.Start {
		task.From = from
		task.To = to
		task.Empty = true
		return true
	}
	p.skipTo(to)
	p.advanceStart(to)
	a.searched = false
	return a.next(p, task, cfg)
}

// found proposes the tier state changes that follow from a search result.
func (a *adoption) found(p *Plan, f *message.TierFound) {
	end := p.End
	n := len(f.Objects)
	a.needsUpgrade = !p.maySkip() && (f.Resumes > end || f.Replaced > 0 || (n > 0 && f.Objects[n-1].Next > end))
	if a.needsUpgrade {
		return
	}
	for p.Tier.Value().End == 0 && p.Tier.Value().Generation < f.Generation {
		p.change(tier.Change{Disable: true})
	}
	if p.maySkip() {
		for _, span := range f.Unadopted {
			p.propose(tier.Change{Keep: &span})
		}
	}
	for _, o := range f.Objects {
		c := tier.Change{Append: &o.Object, Differs: o.Next <= f.Replaced, MetaIndex: uint64(p.Image.Index)}
		if p.maySkip() {
			for _, txn := range o.Unended {
				c.Unended = append(c.Unended, txn.Producer)
			}
		}
		p.propose(c)
	}
	a.searched = len(f.Objects) == 0
	a.resumes = f.Resumes
	a.resumesEra = f.ResumesEra
}
