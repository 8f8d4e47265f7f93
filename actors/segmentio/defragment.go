package segmentio

import (
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/background"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// longLived is the local retention from which batches are worth a second write.
	longLived = 6 * time.Hour
	// survivalAge is the delay for topics with a size limit, which may turn their data over within minutes.
	survivalAge = time.Hour
	// Commits wait behind a step of defragmentation, so it is small while there are any.
	busyStep, idleStep = 256 << 10, 4 << 20
)

// defragmenting is the writer's state for defragmentation.
type defragmenting struct {
	busyAt time.Duration // when clients were last seen committing
	done   int64         // bytes that the running task has drained
}

// defragment does a step if the disk has time to spare, and returns the pause before the next. That is 0 if there is none.
func (w *Writer) defragment() (pause time.Duration, err error) {
	n, d := w.node, &w.defragmenting
	began, delay := n.Env.Clock.Monotonic(), n.Config().DefragmentDelay
	policy := segment.DefragmentPolicy{MinAge: minAges(n.View.Image(), n.Config()), Window: min(n.Budget.Memory()/8, maxWindow),
		Step: idleStep, PlanEvery: delay / 4, Idle: began-d.busyAt > delay}
	if w.contended() {
		policy.Step, policy.Idle = busyStep, false
	}
	var left int64
	if delay >= 0 && n.Budget.Files == 0 && n.Background.Spare(began) && !n.Backlog.Long() {
		if wait := n.Pace(background.Defragment, 0); wait > 0 {
			return wait, nil
		}
		before := w.segments.Usage().Drained
		left, err = w.segments.Defragment(began, policy)
		d.done += w.segments.Usage().Drained - before
	}
	if left == 0 {
		w.endDefragmentation()
		return 0, err
	}
	n.ReportTask(background.DefragmentationTask, background.Progress{Done: d.done, Total: d.done + left})
	cost, now := w.segments.TakeCost(), n.Env.Clock.Monotonic()
	return max(n.PaceIO(background.Defragment, int(cost.Bytes), cost.Requests), n.Background.Rest(now, now-began)), err
}

// endDefragmentation removes the task, also when it only gives way: nobody waits for it, so that is no stall.
func (w *Writer) endDefragmentation() {
	w.defragmenting.done = 0
	w.node.Tasks.End(background.DefragmentationTask)
}

// minAges returns segment.DefragmentPolicy.MinAge.
func minAges(im *cluster.Image, b *config.Broker) func(wal.GroupID) (time.Duration, bool) {
	var topic *cluster.Topic // a topic's groups are mostly consecutive
	var cfg *config.Topic
	return func(g wal.GroupID) (time.Duration, bool) {
		t := im.ByGroup[g].Topic
		if t == nil {
			return 0, false
		}
		if t != topic {
			topic = t
			cfg, _ = config.EffectiveTopic(t.Configs, b) // the replica reports invalid configs
		}
		return minAge(cfg, b.DefragmentDelay)
	}
}

func minAge(cfg *config.Topic, delay time.Duration) (age time.Duration, worthwhile bool) {
	ms, bytes := cfg.RetentionMs, cfg.RetentionBytes
	if cfg.Tiered() {
		ms, bytes = cfg.LocalRetention()
	}
	switch {
	case cfg.Compact, ms >= 0 && ms < longLived.Milliseconds(): // compaction rewrites the batches anyway
		return 0, false
	case bytes >= 0:
		return max(delay, survivalAge), true
	}
	return delay, true
}
