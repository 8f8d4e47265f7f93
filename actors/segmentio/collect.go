package segmentio

import (
	"errors"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/wal/segment"
)

const (
	// collectEvery is how often the writer looks for background work when it has none.
	collectEvery = time.Second
	// levelEvery is how often the writer polls the feature level until it allows sharing the log's files.
	levelEvery = 250 * time.Millisecond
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

// checkLevel lets segments refer to the log's files once the cluster's feature level allows it.
func (w *Writer) checkLevel() {
	if w.node.View.Image().AtLeast(cluster.Level3) {
		w.segments.Share()
	}
}

// awaitLevel checks the level until it is reached, so that the log need not wait for the writer's first round.
func (w *Writer) awaitLevel(ctx actor.Context) {
	if !w.node.View.Image().AtLeast(cluster.Level3) {
		answerLater(ctx, w.node, levelEvery, ctx.Self(), &levelDue{})
	}
	w.checkLevel()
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
	work, err := w.segments.Collect(began)
	if damage := (*segment.DrainError)(nil); errors.As(err, &damage) {
		w.node.Env.Log.Warn("cannot reclaim disk space until a segment is repaired",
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
	w.conditions.report(&w.node.Health.Conditions, w.node.DataDir, w.segments.Status(began))
	switch work {
	case segment.NoWork:
		w.collecting = false
		w.collectSoon(ctx)
	case segment.SomeWork:
		now := w.node.Env.Clock.Monotonic()
		answerLater(ctx, w.node, w.node.Background.Rest(now, now-began), ctx.Self(), &collectOn{})
	case segment.UrgentWork:
		ctx.Send(ctx.Self(), &collectOn{})
	}
}
