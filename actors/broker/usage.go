package broker

import (
	"log/slog"
	"time"

	"chronik/actors"
	"chronik/actors/group"
	"chronik/actors/metadata"
	"chronik/actors/node/budget"
	"chronik/actors/node/health/remedy"
	"chronik/actors/node/metric"
	"chronik/protocol/config"
)

// usage reports the node's memory budget in metrics, and its refusals in the log.
type usage struct {
	shares []usageShare
	heap   heapWatch
}

type usageShare struct {
	kind, holder string // see limitUse
	advise       func(prefix string) remedy.Advice
	meter        *budget.Meter
	limit        func() int64
	admits       func() int64 // the use from which new items are refused, if that is below limit

	refusals, evictions int64  // that were logged
	refusingUntil       uint64 // a tick
}

// register creates the gauges. waiting counts the replicas that wait for memory.
func (u *usage) register(n *actors.Node, waiting func() int64) {
	borrowing := func(m *budget.Meter) func() int64 { return func() int64 { return n.Usage.Limit(m, n.Budget) } }
	u.shares = []usageShare{
		{kind: "groups", holder: "prefix", meter: &n.Usage.Groups, limit: borrowing(&n.Usage.Groups), advise: groupAdvice,
			admits: func() int64 { return group.NewGroupLimit(n) }},
		{kind: "producers", holder: "topic", meter: &n.Usage.Producers, limit: borrowing(&n.Usage.Producers),
			advise: fixedAdvice("reuse producers instead of creating one per record, or " + budget.Remedy)},
		{kind: "transactional_ids", holder: "prefix", meter: &n.Usage.TransactionalIDs, limit: borrowing(&n.Usage.TransactionalIDs),
			advise: transactionalIDAdvice},
		{kind: "transaction_partitions", meter: &n.Usage.TransactionPartitions, limit: n.Budget.TransactionPartitions,
			advise: fixedAdvice("end transactions sooner, or " + budget.Remedy)},
		{kind: "schemas", meter: &n.Usage.Schemas, limit: n.Budget.Schemas,
			advise: fixedAdvice("delete unused subjects permanently, set " + config.EvictDeletedSubjects + "=true, or " + budget.Remedy)},
	}
	gauge := func(name, kind string, value func() int64) {
		if kind != "" {
			name = metric.Name(name, "kind", kind)
		}
		n.Metrics.NewGauge(name, func() float64 { return float64(value()) })
	}
	gauge("chronik_memory_budget_bytes", "", n.Budget.Memory)
	gauge("chronik_replicas_waiting_for_memory", "", waiting)
	gauge("chronik_memory_used_bytes", "partitions", func() int64 { return n.Replicas.Load() * budget.ReplicaBytes })
	gauge("chronik_memory_limit_bytes", "partitions", n.Budget.Partitions)
	gauge("chronik_memory_used_bytes", "kept_records", n.Usage.Kept.Used)
	gauge("chronik_memory_limit_bytes", "kept_records", n.Budget.Kept)
	gauge("chronik_memory_used_bytes", "uncommitted_records", n.Backlog.Proposed.Load)
	gauge("chronik_memory_limit_bytes", "uncommitted_records", n.Budget.Proposed)
	u.heap.register(n)
	for _, s := range u.shares {
		gauge("chronik_memory_used_bytes", s.kind, s.meter.Used)
		gauge("chronik_memory_limit_bytes", s.kind, s.limit)
		gauge("chronik_memory_refusals_total", s.kind, s.meter.Refused)
		gauge("chronik_memory_evictions_total", s.kind, s.meter.Evicted)
	}
}

// refusalTicks is how often refusals are logged. Most responses have no room for a reason.
const refusalTicks = 100

// refusingTicks is how long a limit that is nearly full counts as reached after a refusal.
const refusingTicks = uint64(10 * time.Minute / tickEvery)

func (u *usage) logRefusals(log *slog.Logger, tick uint64) {
	for i := range u.shares {
		s := &u.shares[i]
		if refused := s.meter.Refused(); refused > s.refusals {
			_, prefix := s.meter.Largest()
			log.Warn("memory limit reached; refusing requests that need more", "kind", s.kind, "requests", refused-s.refusals,
				"used", budget.Size(s.meter.Used()), "limit", budget.Size(s.use(tick).Limit), "largest", prefix.Name,
				"advice", s.advise(prefix.Name).Text)
			s.refusals, s.refusingUntil = refused, tick+refusingTicks
		}
		if evicted := s.meter.Evicted(); evicted > s.evictions {
			log.Warn("evicted idle state to free memory", "kind", s.kind, "count", evicted-s.evictions)
			s.evictions = evicted
		}
	}
}

func (s *usageShare) use(tick uint64) limitUse {
	fill := metadata.Fill{Used: s.meter.Used(), Limit: s.limit()}
	if s.admits != nil {
		fill.Limit = s.admits()
	}
	return limitUse{kind: s.kind, Fill: fill, inBytes: true, refusing: tick < s.refusingUntil, largest: s.meter.Largest,
		holder: s.holder, advise: s.advise}
}

func (u *usage) uses(tick uint64) (all []limitUse) {
	for i := range u.shares {
		all = append(all, u.shares[i].use(tick))
	}
	return all
}
