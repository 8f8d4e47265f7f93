package tierleader

import (
	"errors"
	"slices"
	"time"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/replica/age"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// Leader drives tiering on a partition's leader: it gives the uploader one task at a time, proposes the results to the
// Raft log, and applies local retention. Followers have no Leader.
type Leader struct {
	node   *actors.Node
	health reporter
	task   *message.TierTask // in flight, or nil
	// due is the monotonic time of the next round, which applies retention and retries a failed task.
	due        time.Duration
	unreadable int64 // the end of a page that is missing or corrupt
	ages       age.Tracker
	counted    tierFigures
	// expiredTo is the local start offset that local retention calls for. stuck is true if a lost object could not be
	// repaired in this round, which keeps the local start from advancing.
	expiredTo int64
	stuck     bool
	failed    bool      // the last task failed; wait for the next round
	recheck   bool      // the task verifies an offset from lost
	adoption  *adoption // nil unless one is under way
	// lost lists offsets whose objects a restore point, a sweep or a reader has found missing or corrupt.
	lost []int64
}

// tierFigures is a partition's contribution to the gauges in health.Tiered.
type tierFigures struct{ lagBytes, lagSegments, bytes int64 }

// New returns the leader of a partition for one term.
func New(node *actors.Node, name string) *Leader {
	if node.Env.Objects == nil {
		node.Env.Log.Warn("leading a tiered partition without --object-store: nothing is uploaded, and "+
			"records that only the object store has are unavailable", "partition", name)
	}
	return &Leader{node: node, health: reporter{conditions: &node.Health.Conditions, name: name}}
}

// Stop removes the partition from the node's gauges and clears its health conditions.
func (t *Leader) Stop() {
	t.count(&t.node.Tiered, tierFigures{})
	t.health.clear()
}

// Adopt makes a new leader begin with an adoption.
func (t *Leader) Adopt(h History) {
	t.adoption = &adoption{node: t.node, health: &t.health, history: h}
}

// Adopting reports whether an adoption is under way.
func (t *Leader) Adopting() bool { return t.adoption != nil }

// Unreadable reports whether the page that ends at an offset is missing or corrupt. t may be nil.
func (t *Leader) Unreadable(next int64) bool { return t != nil && t.unreadable == next }

// Recheck schedules the objects at the given offsets to be read back, and uploaded again if necessary.
func (t *Leader) Recheck(lost []int64) { t.lost, t.due = lost, 0 }

// Due reports whether it is time for a round.
func (t *Leader) Due() bool { return t.node.Env.Clock.Monotonic() >= t.due }

// Wake makes a round due.
func (t *Leader) Wake() { t.due = 0 }

// Postpone makes the next round due after the task interval.
func (t *Leader) Postpone() {
	t.due = t.node.Env.Clock.Monotonic() + t.node.Config().Tiering.TaskInterval
}

// BeginRound allows failed tasks again, and turns tiering off if the configs say so.
func (t *Leader) BeginRound(p *Plan, cfg *config.Topic) {
	t.Postpone()
	t.failed, t.stuck = false, false
	t.disable(p, cfg, p.Image.Index)
}

// Step applies local retention, and starts the next task unless one is under way.
func (t *Leader) Step(p *Plan, cfg *config.Topic, dir tier.Dir) {
	t.expireLocal(p, cfg)
	t.start(p, cfg, dir, p.Image.Index)
	t.count(&t.node.Tiered, t.figures(p, cfg))
}

// Rest returns the time until the next round, capped at most. t may be nil.
func (t *Leader) Rest(most time.Duration) time.Duration {
	if t == nil {
		return most
	}
	return max(0, min(most, t.due-t.node.Env.Clock.Monotonic()))
}

// Disables reports whether the partition has tiered data and cfg requires their deletion.
func (l *Log) Disables(cfg *config.Topic) bool {
	return !cfg.Tier.Enabled && cfg.Tier.DeleteOnDisable && l.Tier.Value().End != 0
}

// StartWithoutObjects returns the first offset that all replicas have locally.
func (l *Log) StartWithoutObjects() int64 { return max(l.Tier.Value().LocalStart, l.LocalStart) }

// disable discards the partition's objects if cfg requires it, and advances the log start past the records that replicas
// may have deleted locally. seen is the index of the leader's metadata; see tier.State.MetaIndex.
func (t *Leader) disable(p *Plan, cfg *config.Topic, seen wal.Index) {
	s := p.Tier.Value()
	if !p.Disables(cfg) || uint64(seen) <= s.MetaIndex {
		return
	}
	if t.node.Expiry().Paused {
		return
	}
	start := p.StartWithoutObjects()
	t.node.Env.Log.Info("tiered storage disabled; deleting the partition's objects",
		"partition", p.Name, "start_offset", start)
	p.advanceStart(start)
	p.propose(tier.Change{Disable: true})
}

func (t *Leader) uploads(cfg *config.Topic) bool {
	return cfg.Uploads() && t.node.Config().Tiering.On()
}

// old reports whether the records before offset next, whose largest timestamp is newest, are older than the local
// retention time ms.
func (t *Leader) old(p *Plan, ms int64, newest kafka.Timestamp, next kafka.Offset) bool {
	if ms < 0 {
		return false
	}
	now := kafka.Timestamp(t.node.Expiry().Now.UnixMilli())
	if newest >= 0 && newest <= now {
		return int64(now-newest) > ms
	}
	// A missing or future timestamp says nothing about the records' age. They are older than those that follow.
	later := p.segmentsFrom(int64(next))
	dated := slices.IndexFunc(later, func(s segment.SegmentInfo) bool {
		return s.Bytes > 0 && s.MaxTimestamp >= 0 && s.MaxTimestamp <= int64(now)
	})
	if newest > now && dated >= 0 && int64(now)-later[dated].MaxTimestamp > ms {
		return true
	}
	return t.ages.Old(p.Now, p.High, next)
}

func localLimits(cfg *config.Topic) (ms, bytes int64) {
	if !cfg.Delete { // an empty cleanup.policy has no total retention for the local one to follow
		return cfg.Tier.LocalMs, cfg.Tier.LocalBytes
	}
	return cfg.LocalRetention()
}

// Roll seals the open segment if local retention would keep nothing of it.
func (t *Leader) Roll(p *Plan, cfg *config.Topic) {
	ms, bytes := localLimits(cfg)
	t.ages.Pass(p.Now, p.High, ms)
	if t.uploads(cfg) && p.OpenBytes > 0 && (bytes == 0 || t.old(p, ms, p.OpenMax, kafka.Offset(p.End))) {
		p.add(Roll{})
	}
}

// expireLocal sets expiredTo to the end of the uploaded segments that exceed local retention.
func (t *Leader) expireLocal(p *Plan, cfg *config.Topic) {
	t.expiredTo = 0
	if !t.uploads(cfg) {
		return
	}
	ms, bytes := localLimits(cfg)
	s, size := p.Tier.Value(), p.Size
	start := s.LocalStart
	for i := range p.Segments {
		seg := &p.Segments[i]
		size -= seg.Bytes
		if seg.NextOffset <= start {
			continue
		}
		expired := (bytes >= 0 && size >= bytes) ||
			t.old(p, ms, kafka.Timestamp(seg.MaxTimestamp), kafka.Offset(seg.NextOffset))
		if !seg.Sealed || seg.NextOffset > s.End || !expired {
			break
		}
		start = seg.NextOffset
	}
	t.expiredTo = start
}

// nextRelease fills in a task that verifies the first object below to that still has a local copy, so that the copy can
// be deleted. It reports whether there is such an object.
func (p *Plan) nextRelease(task *message.TierTask, to int64) bool {
	s := p.Tier.Value()
	from := max(s.LocalStart, p.Start)
	i := remote.Find(s.Objects, from)
	if from >= to || i == len(s.Objects) {
		return false
	}
	task.Verify = &s.Objects[i]
	task.From = from
	task.To = to
	task.Aborted = p.Aborted
	return true
}

// nextLost fills in a task that verifies and repairs the next lost object, and reports whether there is one. It drops
// offsets that cannot be repaired.
func (t *Leader) nextLost(p *Plan, task *message.TierTask) bool {
	for s := p.Tier.Value(); len(t.lost) > 0; {
		offset := t.lost[0]
		t.lost = t.lost[1:]
		i := remote.Find(s.Objects, offset)
		if i == len(s.Objects) || offset < s.Objects[i].Base {
			continue
		}
		ownPage := s.Objects[i].IsPage() && task.Dir.Has(&s.Objects[i]) // it can be rebuilt from the store
		if offset >= s.LocalStart || ownPage {
			task.Verify = &s.Objects[i]
			task.From = offset
			task.To = offset + 1
			task.Aborted = p.Aborted
			t.recheck = true
			return true
		}
	}
	return false
}

// nextTask fills in the next step, if there is one.
func (t *Leader) nextTask(p *Plan, cfg *config.Topic, task *message.TierTask) bool {
	s := p.Tier.Value()
	switch {
	case t.adoption != nil:
		started := t.adoption.next(p, task, cfg)
		if t.adoption.ended {
			t.adoption = nil
		}
		return started
	case len(s.Objects) > 0 && s.Objects[0].IsPage() && s.Objects[0].Next != t.unreadable:
		task.Unfold = &s.Objects[0]
	case t.nextLost(p, task):
	case !t.stuck && p.nextRelease(task, t.expiredTo):
	default:
		if !t.stuck { // a repair unfolds pages
			task.Fold = s.Foldable(task.Dir)
		}
		if task.Fold == nil && (!t.uploads(cfg) || len(p.dueSegments(max(s.End, p.Start), cfg)) == 0 ||
			!p.nextSegment(task)) {
			task.Inherit = s.Inherited(task.Dir)
			return task.Inherit != nil
		}
	}
	return true
}

// start hands the next step to the uploader.
func (t *Leader) start(p *Plan, cfg *config.Topic, dir tier.Dir, seen wal.Index) {
	if t.task != nil || t.failed || (t.node.Uploader == nil && t.adoption == nil) {
		return
	}
	t.recheck = false
	task := &message.TierTask{Name: p.Name, Dir: dir, Era: p.Image.Fence().Era()}
	if !t.nextTask(p, cfg, task) {
		if !t.stuck && t.adoption == nil {
			t.health.clear()
		}
		return
	}
	if rows := p.Tier.Value().Objects; task.Verify != nil { // a repair must reuse the key, since restore points refer to it
		task.Era = dir.EraOf(task.Verify)
	} else if len(rows) > 0 { // the previous leader may have had newer metadata
		task.Era = max(task.Era, dir.EraOf(&rows[len(rows)-1]))
	}
	task.Branch = p.Tier.Branch()
	if task.Verify != nil && !task.Verify.IsPage() {
		k, _ := tier.ParseKey(task.Verify.Key)
		task.Branch = k.Branch
	}
	task.MetaIndex = uint64(seen)
	t.task = task
	p.add(Submit{task})
}

// nextSegment fills in the range to upload, if there is one. All its transactions must have ended, and their markers
// be in segments, where the uploader finds the aborted ones.
func (p *Plan) nextSegment(task *message.TierTask) bool {
	s := p.Tier.Value()
	need := max(s.End, p.Start)
	rest := p.segmentsFrom(need)
	if len(rest) == 0 {
		return false
	}
	seg := &rest[0]
	if !seg.Sealed || seg.Base > need || slices.Contains(p.OutOfService, seg.Base) || seg.NextOffset > p.LastStable {
		return false
	}
	if first := p.FirstOpen(); first >= 0 && first < seg.NextOffset {
		p.add(Flush{})
		return false
	}
	task.From, task.To = max(s.End, seg.Base), seg.NextOffset
	task.Aborted = p.Aborted
	return true
}

// Done handles the result of a task: it proposes the resulting change, or reports the failure.
func (t *Leader) Done(p *Plan, m *message.TierTaskDone) {
	task := t.task
	if task == nil || task.Token != m.Token {
		return
	}
	t.task = nil
	if task.Adopting {
		t.adoption.count(m.Err)
	}
	var damage *wal.CorruptionError
	switch {
	case task.Dir.Generation != p.Tier.Value().Generation:
	case m.Err == nil && m.Found != nil:
		t.adoption.found(p, m.Found)
	case m.Err == nil && m.Producers != nil:
		t.adoption.producers = m.Producers
	case task.Adopting && task.Verify != nil && errors.Is(m.Err, remote.ErrNoSegment): // there is no copy to keep
		p.propose(tier.Change{LocalStart: task.Verify.Next})
	case m.Err == nil && t.recheck: // the local start stays, since earlier objects were not verified
		if len(m.Change.Replace) > 0 {
			p.propose(m.Change)
			if task.Verify.IsPage() { // the page may only have been unfolded, so check the offset again
				t.lost = append([]int64{task.From}, t.lost...)
			}
		}
	case m.Err == nil:
		if !task.Adopting { // local retention may have grown meanwhile
			m.Change.LocalStart = min(m.Change.LocalStart, t.expiredTo)
		} else if m.Change.Append != nil {
			t.adoption.searched = false
		}
		p.propose(m.Change)
		if !t.stuck {
			t.health.clear()
		}
		if task.Unfold != nil {
			t.due = 0 // retention may have waited for it
		}
	case task.Unfold != nil && !objectstore.Retriable(m.Err):
		t.unreadable = task.Unfold.Next
	default:
		if task.Verify != nil && !task.Adopting && !objectstore.Retriable(m.Err) {
			t.stuck = true
		} else {
			t.failed = true
		}
		if task.To == 0 || task.From >= p.Start || objectstore.Retriable(m.Err) {
			t.health.report(p, task, m.Err) // otherwise retention has removed the segment
		}
		if errors.As(m.Err, &damage) && task.To > p.Start {
			p.add(Repair{damage})
		}
	}
}

func (t *Leader) figures(p *Plan, cfg *config.Topic) tierFigures {
	s := p.Tier.Value()
	f := tierFigures{bytes: s.Bytes()}
	for _, seg := range p.dueSegments(max(s.End, p.CommittedStart), cfg) {
		if seg.Sealed && t.uploads(cfg) {
			f.lagBytes, f.lagSegments = f.lagBytes+seg.Bytes, f.lagSegments+1
		}
	}
	return f
}

func (t *Leader) count(node *health.Tiered, now tierFigures) {
	node.LagBytes.Add(now.lagBytes - t.counted.lagBytes)
	node.LagSegments.Add(now.lagSegments - t.counted.lagSegments)
	node.Bytes.Add(now.bytes - t.counted.bytes)
	t.counted = now
}
