package replica

import (
	"errors"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// tierLeader is what the leader of a tiered partition does: it has the uploader take one step at a time, logs the
// results, and applies local retention. Other replicas have none.
type tierLeader struct {
	r    *Replica
	task *message.TierTask // under way
	// due is when retention is applied next, and a failed task tried again; by the monotonic clock.
	due        time.Duration
	failed     bool
	unreadable int64 // the end of a page that is missing or corrupt
	ages       *ages
	counted    tierFigures
	failures   int // of tasks, in a row
	// expiredTo is where local retention would have the local start. stuck says that an object below it is beyond
	// repair for now.
	expiredTo int64
	stuck     bool
	adoption  *adoption // nil unless one is under way
	// lost has offsets whose objects a restore point has missed. recheck is the last task for one of them.
	lost    []int64
	recheck *message.TierTask
}

// tierFigures is a partition's part of actors.Tiered.
type tierFigures struct{ lagBytes, lagSegments, bytes int64 }

// driveTier is called after each message.
func (r *Replica) driveTier(ctx actor.Context) {
	if r.tiering == nil && !r.cfg.Tier.Enabled && r.log.end.Tier == nil {
		return
	}
	used := r.log.end.Tier.Value().End > 0 || r.cfg.Tier.Enabled && (r.o.Node.Uploader != nil || r.searchesStore())
	if !used || !r.g.Leading() || !r.confirmed || r.closing {
		if r.tiering != nil {
			r.tiering.count(&r.o.Node.Tiered, tierFigures{})
			r.tiering.clear()
			r.tiering = nil
		}
		return
	}
	if r.tiering == nil {
		r.tiering = &tierLeader{r: r}
		r.tiering.adoption = newAdoption(r.tiering)
		if r.o.Node.Env.Objects == nil {
			r.o.Node.Env.Log.Warn("leading a tiered partition without --object-store: nothing is uploaded, and "+
				"records that only the object store has are unavailable", "partition", r.o.Name)
		}
	}
	r.tiering.receive(ctx)
}

func (t *tierLeader) receive(ctx actor.Context) {
	node := t.r.o.Node
	switch m := ctx.Message().(type) {
	case *message.TierTaskDone:
		t.done(ctx, m)
	case *message.ConfigChanged:
		t.due = 0
	case *message.SegmentWritten:
	case *message.Tick, *message.Capture:
		if node.Env.Clock.Monotonic() < t.due {
			return
		}
	default:
		return
	}
	im := node.View.Image()
	ref, ok := im.ByGroup[t.r.o.Group]
	if !ok || !im.AtLeast(cluster.Level3) {
		t.due = node.Env.Clock.Monotonic() + node.Config().Tiering.TaskInterval
		return
	}
	// The replica's own configs may be older than the image, whose index the commands carry.
	cfg, _ := config.EffectiveTopic(ref.Topic.Configs, node.Config())
	if now := node.Env.Clock.Monotonic(); now >= t.due {
		t.due, t.failed, t.stuck = now+node.Config().Tiering.TaskInterval, false, false
		t.r.now = node.Env.Clock.Now()
		t.disable(ctx, cfg, im.Index)
		t.r.sweepRetention(ctx)
		t.roll(ctx, cfg)
	}
	t.expireLocal(cfg)
	dir := tier.Dir{Topic: ref.Topic.ID, Partition: t.r.o.Partition, Group: t.r.o.Group,
		Generation: t.state().Generation}
	t.start(ctx, cfg, dir, im.Index)
	t.count(&node.Tiered, t.figures(cfg))
}

// rest returns how long the leader can do without a tick, at most as long as given.
func (t *tierLeader) rest(most time.Duration) time.Duration {
	if t == nil {
		return most
	}
	return max(0, min(most, t.due-t.r.o.Node.Env.Clock.Monotonic()))
}

// state includes the changes that are proposed.
func (t *tierLeader) state() tier.State { return t.r.log.end.Tier.Value() }

// propose logs a change, unless it does not fit the log any more.
func (t *tierLeader) propose(ctx actor.Context, c tier.Change) {
	if end := t.r.log.end; end.Tier.Allows(&c, int64(end.LogStart)) {
		c.Seq = t.state().Seq + 1
		t.r.command(ctx, command{Kind: cmdTier, Tier: &c})
	}
}

// disable gives up the objects, and with them the records that replicas may have deleted locally.
func (t *tierLeader) disable(ctx actor.Context, cfg *config.Topic, seen wal.Index) {
	s := t.state()
	if cfg.Tier.Enabled || !cfg.Tier.DeleteOnDisable || s.End == 0 || uint64(seen) <= s.MetaIndex {
		return
	}
	if t.r.o.Node.RetentionPaused() {
		return
	}
	start := max(kafka.Offset(s.LocalStart), t.r.log.localStart())
	t.r.o.Node.Env.Log.Info("tiered storage disabled; deleting the partition's objects",
		"partition", t.r.o.Name, "start_offset", int64(start))
	t.r.command(ctx, command{Kind: cmdAdvanceLogStart, Offset: start})
	t.propose(ctx, tier.Change{Disable: true})
}

func (t *tierLeader) uploads(cfg *config.Topic) bool {
	return cfg.Uploads() && t.r.o.Node.Config().Tiering.On()
}

// old reports whether records have outlived a local retention time; see Replica.expired.
func (t *tierLeader) old(ms int64, newest kafka.Timestamp, next kafka.Offset) bool {
	if ms >= 0 && newest < 0 {
		return t.r.timeless(&t.ages, next)
	}
	now, _ := t.r.o.Node.ExpiryTime()
	return ms >= 0 && now.UnixMilli()-int64(newest) > ms
}

// roll seals the open segment if local retention would keep nothing of it.
func (t *tierLeader) roll(ctx actor.Context, cfg *config.Topic) {
	ms, bytes := cfg.LocalRetention()
	t.ages.pass(t.r, ms)
	e := t.r.log.end
	if t.uploads(cfg) && cfg.Delete && e.OpenBytes > 0 && (bytes == 0 || t.old(ms, e.OpenMax, e.NextOffset)) {
		t.r.command(ctx, command{Kind: cmdRoll})
	}
}

// expireLocal finds the uploaded segments that local retention no longer keeps.
func (t *tierLeader) expireLocal(cfg *config.Topic) {
	t.expiredTo = 0
	if !t.uploads(cfg) {
		return
	}
	ms, bytes := cfg.LocalRetention()
	if !cfg.Delete { // an empty cleanup.policy has no total retention for the local one to follow
		ms, bytes = cfg.Tier.LocalMs, cfg.Tier.LocalBytes
	}
	s, size := t.state(), t.r.log.size()
	start := s.LocalStart
	for i := range t.r.log.segments {
		seg := &t.r.log.segments[i]
		size -= seg.Bytes
		if seg.NextOffset <= start {
			continue
		}
		expired := bytes >= 0 && size >= bytes ||
			t.old(ms, kafka.Timestamp(seg.MaxTimestamp), kafka.Offset(seg.NextOffset))
		if !seg.Sealed || seg.NextOffset > s.End || !expired {
			break
		}
		start = seg.NextOffset
	}
	t.expiredTo = start
}

// nextRelease fills in the first object below an offset whose local copy is still kept, if there is one.
func (t *tierLeader) nextRelease(task *message.TierTask, to int64) bool {
	s := t.state()
	from := max(s.LocalStart, int64(t.r.log.end.LogStart))
	i := remote.Find(s.Objects, from)
	if from >= to || i == len(s.Objects) {
		return false
	}
	task.Verify, task.From, task.To, task.Aborted = &s.Objects[i], from, to, t.aborted()
	return true
}

// nextLost fills in a lost object whose local copy is still kept, if there is one.
func (t *tierLeader) nextLost(task *message.TierTask) bool {
	for s := t.state(); len(t.lost) > 0; {
		offset := t.lost[0]
		t.lost = t.lost[1:]
		if i := remote.Find(s.Objects, offset); i < len(s.Objects) && offset >= max(s.LocalStart, s.Objects[i].Base) {
			task.Verify, task.From, task.To, task.Aborted = &s.Objects[i], offset, offset+1, t.aborted()
			t.recheck = task
			return true
		}
	}
	return false
}

// nextTask fills in the next step, if there is one.
func (t *tierLeader) nextTask(ctx actor.Context, cfg *config.Topic, task *message.TierTask) bool {
	s := t.state()
	switch {
	case t.adoption != nil:
		return t.adoption.next(ctx, task, cfg.Uploads())
	case len(s.Objects) > 0 && s.Objects[0].IsPage() && s.Objects[0].Next != t.unreadable:
		task.Unfold = &s.Objects[0]
	case t.nextLost(task):
	case !t.stuck && t.nextRelease(task, t.expiredTo):
	default:
		if !t.stuck { // a repair unfolds pages
			task.Fold = s.Foldable(task.Dir)
		}
		if task.Fold == nil && (!t.uploads(cfg) || !t.nextSegment(ctx, task)) {
			task.Inherit = s.Inherited(task.Dir)
			return task.Inherit != nil
		}
	}
	return true
}

// start hands the next step to the uploader.
func (t *tierLeader) start(ctx actor.Context, cfg *config.Topic, dir tier.Dir, seen wal.Index) {
	r := t.r
	if t.task != nil || t.failed || r.o.Node.Uploader == nil && t.adoption == nil {
		return
	}
	task := &message.TierTask{Name: r.o.Name, Dir: dir, Era: r.o.Node.View.Image().Fence().Era()}
	if !t.nextTask(ctx, cfg, task) {
		if !t.stuck && t.adoption == nil {
			t.clear()
		}
		return
	}
	if rows := t.state().Objects; task.Verify != nil { // restore points name the lost key
		task.Era = dir.EraOf(task.Verify)
	} else if len(rows) > 0 { // the previous leader may have had newer metadata
		task.Era = max(task.Era, dir.EraOf(&rows[len(rows)-1]))
	}
	r.nextLookup++
	task.ReplyTo, task.MetaIndex = message.ReplyTo{PID: ctx.Self(), Token: r.nextLookup}, uint64(seen)
	t.task = task
	ctx.Send(r.o.Node.Uploader, task)
}

// nextSegment fills in the range to upload, if there is one. All its transactions must have ended, and their markers
// be in segments, where the uploader finds the aborted ones.
func (t *tierLeader) nextSegment(ctx actor.Context, task *message.TierTask) bool {
	r, s := t.r, t.state()
	need := max(s.End, int64(r.log.end.LogStart))
	seg := r.log.segment(kafka.Offset(need))
	if seg == nil || !seg.Sealed || seg.Base > need || r.repairs.OutOfService(seg) || seg.NextOffset > int64(r.lastStable()) {
		return false
	}
	open := openOf(r.log.flushed)
	if first := open.First(); first >= 0 && first < seg.NextOffset {
		r.release(ctx, &message.ReleaseLog{UpTo: r.pos.Index})
		return false
	}
	task.From, task.To = max(s.End, seg.Base), seg.NextOffset
	task.Aborted = t.aborted()
	return true
}

// aborted returns the aborted transactions that are not in .txn files.
func (t *tierLeader) aborted() (all []segment.AbortedTxn) {
	for _, a := range t.r.log.flushed.Aborted {
		all = append(all, segment.AbortedTxn{Producer: int64(a.Producer), First: int64(a.First), Last: int64(a.Last)})
	}
	return all
}

// done logs the result of a task.
func (t *tierLeader) done(ctx actor.Context, m *message.TierTaskDone) {
	task := t.task
	if task == nil || task.Token != m.Token {
		return
	}
	t.task = nil
	var damage *wal.CorruptionError
	switch {
	case task.Dir.Generation != t.state().Generation:
	case m.Err == nil && m.Found != nil:
		t.adoption.found(ctx, m.Found)
	case m.Err == nil && m.Producers != nil:
		t.adoption.producers = m.Producers
	case task.Adopting && task.Verify != nil && errors.Is(m.Err, remote.ErrNoSegment): // there is no copy to keep
		t.propose(ctx, tier.Change{LocalStart: task.Verify.Next})
	case m.Err == nil && task == t.recheck: // it releases nothing, since the objects before it were not read
		if len(m.Change.Replace) > 0 {
			t.propose(ctx, m.Change)
			if task.Verify.IsPage() { // it may only have been unfolded
				t.lost = append([]int64{task.From}, t.lost...)
			}
		}
	case m.Err == nil:
		if !task.Adopting { // local retention may have grown meanwhile
			m.Change.LocalStart = min(m.Change.LocalStart, t.expiredTo)
		} else if m.Change.Append != nil {
			t.adoption.searched = false
		}
		t.propose(ctx, m.Change)
		if !t.stuck {
			t.clear()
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
		if task.To == 0 || task.From >= int64(t.r.log.end.LogStart) || objectstore.Retriable(m.Err) {
			t.report(task, m.Err) // otherwise retention has removed the segment
		}
		if errors.As(m.Err, &damage) && task.To > int64(t.r.log.end.LogStart) {
			t.r.segmentDamaged(ctx, &message.SegmentDamaged{Group: t.r.o.Group, Damage: damage})
		}
	}
}

func (t *tierLeader) figures(cfg *config.Topic) tierFigures {
	s := t.state()
	f := tierFigures{bytes: s.Bytes()}
	for _, seg := range t.r.log.segments[t.r.log.segmentAt(max(kafka.Offset(s.End), t.r.log.start)):] {
		if seg.Sealed && t.uploads(cfg) {
			f.lagBytes, f.lagSegments = f.lagBytes+seg.Bytes, f.lagSegments+1
		}
	}
	return f
}

func (t *tierLeader) count(node *actors.Tiered, now tierFigures) {
	node.LagBytes.Add(now.lagBytes - t.counted.lagBytes)
	node.LagSegments.Add(now.lagSegments - t.counted.lagSegments)
	node.Bytes.Add(now.bytes - t.counted.bytes)
	t.counted = now
}

// retained returns what total retention looks at, and its size: the objects in the guise of segments, and then the
// segments that are not uploaded. A page counts as open, so that retention waits until it is unfolded, unless it
// cannot be.
func (r *Replica) retained() ([]segment.SegmentInfo, int64) {
	s, size := r.log.end.Tier.Value(), r.log.size()
	if len(s.Objects) == 0 {
		return r.log.segments, size
	}
	var all []segment.SegmentInfo
	for _, o := range s.Objects {
		whole := !o.IsPage() || r.o.Node.Uploader == nil || r.tiering != nil && r.tiering.unreadable == o.Next
		all = append(all,
			segment.SegmentInfo{NextOffset: o.Next, Bytes: o.Bytes, MaxTimestamp: o.MaxTimestamp, Sealed: whole})
	}
	for _, seg := range r.log.segments {
		if seg.Base < s.End { // its bytes must not count twice
			size -= seg.Bytes
			seg.Bytes = min(seg.Bytes, 1)
		}
		if seg.NextOffset > s.End {
			all = append(all, seg)
		}
	}
	return all, size + s.Bytes()
}

// tierDir returns the partition's directory, without the topic if the metadata do not have that.
func (r *Replica) tierDir() tier.Dir {
	dir := tier.Dir{Partition: r.o.Partition, Group: r.o.Group, Generation: r.log.end.Tier.Value().Generation}
	if ref, ok := r.o.Node.View.Image().ByGroup[r.o.Group]; ok {
		dir.Topic = ref.Topic.ID
	}
	return dir
}

func (r *Replica) describeTier(ctx actor.Context, m *message.DescribeTier) {
	m.Send(ctx, &message.TierDescribed{Answered: message.Answered{Token: m.Token}, State: r.log.tier(),
		LogStart: int64(r.log.start), LogEnd: int64(r.log.high)})
}
