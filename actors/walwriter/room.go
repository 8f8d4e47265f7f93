package walwriter

import (
	"fmt"
	"math"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/node/health"
	"chronik/wal"
)

const (
	lookEvery = 10 * time.Second
	looks     = 30 // five minutes
)

// room measures how much space is free on the disk, and when it will be full at the pace of the last
// minutes.
type room struct {
	node              *actors.Node
	seen              []look // oldest first
	free, total, left metrics.Gauge
}

type look struct {
	at   time.Duration
	free int64
}

// newRoom measures at once: otherwise /metrics would first report that nothing is free.
func newRoom(node *actors.Node) *room {
	r := &room{node: node}
	r.look()
	node.Metrics.NewGauge("chronik_disk_free_bytes", r.free.Get)
	node.Metrics.NewGauge("chronik_disk_total_bytes", r.total.Get)
	node.Metrics.NewGauge("chronik_disk_seconds_to_full", r.left.Get)
	return r
}

// watch measures again if the last time is lookEvery ago.
func (r *room) watch() {
	now := r.node.Env.Clock.Monotonic()
	if n := len(r.seen); n > 0 && now-r.seen[n-1].at < lookEvery {
		return
	}
	r.look()
}

func (r *room) look() {
	now := r.node.Env.Clock.Monotonic()
	free, err := r.node.Env.FS.Free(r.node.DataDir)
	if err != nil {
		return
	}
	r.node.Health.DiskFree.Store(free)
	if total, err := r.node.Env.FS.Total(r.node.DataDir); err == nil {
		r.total.Set(float64(total))
		r.node.Health.DiskTotal.Store(total)
	}
	r.free.Set(float64(free))
	left := r.toFull(look{now, free})
	r.left.Set(left.Seconds())
	r.node.Health.ObserveDisk(now, now-r.seen[0].at, left)
}

// toFull adds a measurement, and returns how long the free space will last at the pace of the last minutes.
// If it has not shrunk, that is math.MaxInt64.
func (r *room) toFull(l look) time.Duration {
	if len(r.seen) == looks {
		r.seen = append(r.seen[:0], r.seen[1:]...)
	}
	r.seen = append(r.seen, l)
	gone, over := r.seen[0].free-l.free, l.at-r.seen[0].at
	if gone <= 0 || over <= 0 {
		return math.MaxInt64
	}
	left := float64(l.free) / float64(gone) * float64(over)
	return time.Duration(min(left, math.MaxInt64/2))
}

// reportReserve raises a condition while the log's reserve is short.
func reportReserve(all *health.Conditions, log *wal.Log) {
	name, short := log.ReserveShort()
	if short == 0 {
		all.Clear(health.ReserveMissing, name)
		return
	}
	all.Raise(health.ReserveMissing, health.Condition{Subject: name, Problem: fmt.Sprintf("%s lacks %d bytes", name, short),
		Advice: "free disk space before restarting the node; it then allocates the reserve again"})
}
