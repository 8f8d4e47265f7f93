package segmentio

import (
	"errors"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/node/background"
	"chronik/wal/segment"
)

const (
	// collectEvery is how often the writer looks for background work when it has none.
	collectEvery = time.Second
	// levelEvery is how often the writer polls the feature level until it allows sharing the log's files.
	levelEvery = 250 * time.Millisecond
	// recycleFor is how long after the clients' last commits drained files are kept for the log.
	recycleFor = time.Minute
	// An erasure asks for the rate that ends it within eraseSeconds, up to maxEraseNeed bytes per second.
	eraseSeconds, maxEraseNeed = 60, 32 << 20
)

// collectOn makes the writer continue with its background work.
type collectOn struct{}

type levelDue struct{}

// usage has the metrics of the log's kept files.
type usage struct {
	kept, dead metrics.Gauge
	drained    *metrics.Counter
}

func (u *usage) register(set *metrics.Set) {
	set.GetOrCreateGauge("chronik_kept_bytes", u.kept.Get)
	set.GetOrCreateGauge("chronik_kept_dead_bytes", u.dead.Get)
	u.drained = set.GetOrCreateCounter("chronik_drained_bytes_total")
}

// checkLevel lets segments use the formats that the cluster's feature level allows.
func (w *Writer) checkLevel() {
	if w.node.View.Image().AtLeast(cluster.Level3) {
		w.segments.Share()
	}
	if w.node.View.Image().AtLeast(cluster.Level7) {
		w.segments.RecordProgress()
	}
}

// awaitLevel checks the level until it is reached, so that the log need not wait for the writer's first round.
func (w *Writer) awaitLevel(ctx actor.Context) {
	if !w.node.View.Image().AtLeast(cluster.Level3) {
		answerLater(ctx, w.node, levelEvery, ctx.Self(), &levelDue{})
	}
	w.checkLevel()
	w.collectSoon(ctx)
}

// collectSoon starts the background work, unless it is running.
func (w *Writer) collectSoon(ctx actor.Context) {
	if !w.collecting && w.segments.Background() {
		w.collecting = true
		answerLater(ctx, w.node, collectEvery, ctx.Self(), &collectOn{})
	}
}

// collect does a step of the background work, between two rounds.
func (w *Writer) collect(ctx actor.Context) {
	began := w.node.Env.Clock.Monotonic()
	w.checkLevel()
	if w.contended() {
		w.defragmenting.busyAt = began
	}
	w.segments.Recycle(w.node.View.Image().AtLeast(cluster.Level8) && began-w.defragmenting.busyAt < recycleFor)
	w.segments.Pause(w.node.Pace(background.Reclaim, 0) > 0)
	work, err := w.segments.Collect(began)
	cost := w.segments.TakeCost()
	var nextStep time.Duration // of defragmentation
	if work == segment.NoWork && err == nil {
		nextStep, err = w.defragment()
	} else {
		w.endDefragmentation()
	}
	if damage := (*segment.DrainError)(nil); errors.As(err, &damage) {
		w.node.Env.Log.Warn("cannot reclaim or defragment a kept file until a segment is repaired",
			"raft_group", uint64(damage.Group), "error", err)
		report(ctx, w.node, damage.Group, err)
	} else if err != nil {
		w.fail(err)
		return
	}
	w.free(ctx)
	u := w.segments.Usage()
	w.usage.kept.Set(float64(u.Kept))
	w.usage.dead.Set(float64(u.Dead))
	w.usage.drained.Set(uint64(u.Drained))
	status := w.segments.Status(began)
	w.conditions.report(&w.node.Health.Conditions, w.node.DataDir, status)
	w.reportErasure(status, cost)
	if nextStep > 0 {
		answerLater(ctx, w.node, min(nextStep, collectEvery), ctx.Self(), &collectOn{})
		return
	}
	switch work {
	case segment.NoWork:
		w.collecting = false
		w.collectSoon(ctx)
	case segment.SomeWork:
		now := w.node.Env.Clock.Monotonic()
		// Journal compaction and the deletion of unused files go on during a long pause.
		pause := min(w.node.PaceIO(background.Reclaim, int(cost.Bytes), cost.Requests), collectEvery)
		answerLater(ctx, w.node, max(pause, w.node.Background.Rest(now, now-began)), ctx.Self(), &collectOn{})
	case segment.UrgentWork:
		ctx.Send(ctx.Self(), &collectOn{})
	}
}

// reportErasure publishes the progress of the erasure. Drains count too, since it waits for them.
func (w *Writer) reportErasure(st segment.Status, step segment.Cost) {
	w.erased += step.Bytes
	if st.ErasureLeft == 0 {
		w.erased = 0
	}
	p := background.Progress{Done: w.erased, Total: w.erased + st.ErasureLeft}
	w.node.Background.Need(background.Reclaim, min(p.Total/eraseSeconds, maxEraseNeed))
	if p.Total == 0 {
		w.node.Tasks.End(background.ErasureTask)
		return
	}
	if st.ErasureStalled {
		p.Behind = "deleted records are still on disk after their deadline"
	}
	w.node.ReportTask(background.ErasureTask, p)
}
