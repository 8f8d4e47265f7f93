package broker

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/wal"
)

// reportPauseTicks is how long a pause lasts before it is reported. Every start has a short one.
const reportPauseTicks = 100

// expiryGate pauses retention and compaction while this node does not know the cluster's settings or time.
type expiryGate struct {
	node     *actors.Node
	life     *lifecycle
	settings *sharedSettings
	clocks   *clocks

	open     bool
	closedAt uint64 // tick
}

// obstacles returns a condition for each reason to pause expiry. Conditions with a subject are the same on all nodes.
func (g *expiryGate) obstacles() (out []health.Condition) {
	add := func(subject, why string, advice remedy.Advice) {
		c := health.Condition{Subject: subject, Problem: "retention and compaction are paused: " + why}
		out = append(out, c.Advise("%s", advice))
	}
	v := g.node.View
	reconnect := func() remedy.Advice {
		return remedy.Advise("solve any findings about the metadata leader or nodes that are down, " +
			"and check this node's peer connections")
	}
	outdated := v.LeaderOutdated.Load()
	switch {
	case outdated:
		add("", "the metadata leader is outdated",
			remedy.Advise("solve the critical findings about what the metadata leader lacks; this pause has no timeout"))
	case !g.life.current || !v.Fresh(g.node.Env.Clock.Monotonic(), metadata.StaleAfter):
		add("", "no metadata leader confirms that this node's configs are current", reconnect())
	case !g.clocks.time.Confirmed:
		add("", "too few nodes are connected to confirm the time", reconnect())
	}
	im := v.Image()
	if im.ConfigsUnchecked {
		add(cluster.ConfirmConfigs, "a repair of a former node may have brought back older configs",
			remedy.Advise("check the configs of topics and brokers, then run %s",
				remedy.ConfirmExpiry.Losing("what has expired by these configs"+countHint, cluster.ConfirmConfigs)))
	}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		switch n := im.Nodes[id]; {
		case g.settings.awaited(im, n):
			add(fmt.Sprint("node ", id), fmt.Sprintf("the settings of node %d are unknown", id),
				remedy.Advise("%s, or remove it if it will not return", remedy.StartNode.With(fmt.Sprint(id))))
		case !outdated && slices.Contains(v.Unheard(), id): // an objector stays unheard, and no timeout ends its pause
			advice := remedy.Advise("%s", remedy.StartNode.With(fmt.Sprint(id)))
			if v.Online(id) {
				advice = remedy.Advise("node %d is running, so check its connection to the metadata leader", id)
			}
			limit := "autopilot.dead.node.timeout.ms"
			if n.Dead && !v.Online(id) {
				limit = "at most " + metadata.StaleAfter.String()
			}
			add(fmt.Sprint("node ", id), fmt.Sprintf("node %d may have newer metadata than the new metadata leader", id),
				remedy.Advise("%s; unless it objects, the pause ends after %s", advice, limit))
		case n.ClockAhead && len(im.Nodes) == 1:
			now := g.node.Env.Clock.Now().UTC().Format(time.RFC3339)
			add("clock", "the clock was ahead of the former members', and no node is left to check it",
				remedy.Advise("%s and restart it, then run %s", remedy.SyncClock.With(fmt.Sprint(id)),
					remedy.ConfirmExpiry.Losing("what has expired by its clock, now "+now+countHint, "clock")))
		case n.PausesRetention && id != v.NodeID: // that node reports the loss itself
			advice := remedy.EndRepairPause(fmt.Sprint(id), wal.AsidePrefix+"N/"+wal.LossReportName)
			if n.Dead {
				advice = remedy.Advise("%s; if the node will not return, remove it, and run doctor again", advice)
			}
			add(fmt.Sprint("node ", id), fmt.Sprintf("a repair of node %d may have brought back older configs", id), advice)
		}
	}
	return out
}

// check closes the gate if there is an obstacle, and reports whether there is none.
func (g *expiryGate) check() (free bool) {
	obstacles := g.obstacles()
	free = len(obstacles) == 0
	if g.open && !free {
		g.open, g.closedAt = false, g.life.ticks
		g.node.SuspendExpiry()
	}
	obstacles = slices.DeleteFunc(obstacles, func(c health.Condition) bool {
		brief := g.life.ticks-g.closedAt < reportPauseTicks
		return brief || (c.Subject != "" && !g.settings.reportsForCluster())
	})
	replaceConditions(g.node, health.RetentionPaused, obstacles, func(problem string) {
		g.node.Env.Log.Warn("retention paused", "detail", problem)
	})
	return free
}

// tickExpiry pauses or resumes expiry as needed. The check runs once a second, and at every tick while expiry is paused.
func (b *Broker) tickExpiry(ctx actor.Context) {
	g := b.expiry
	if !b.life.formed {
		g.closedAt = b.life.ticks
		return
	}
	due := !g.open || b.life.ticks%10 == 0 || b.node.View.InDoubt()
	if b.life.stopping || !due {
		return
	}
	g.clocks.update()
	if b.life.current {
		g.settings.report()
		b.rules.report(g.settings.reportsForCluster())
	}
	free := g.check()
	if g.open || !free {
		return
	}
	// The image that ends the pause may not be announced yet. Replicas must get its configs first.
	b.reconfigure(ctx)
	b.replicas.reconcile(ctx)
	g.open = g.check()
	if !g.open {
		return
	}
	b.node.ResumeExpiry()
	if b.life.ticks-g.closedAt >= reportPauseTicks && !b.node.PausesRetention() {
		b.node.Env.Log.Info("retention resumed")
	}
}
