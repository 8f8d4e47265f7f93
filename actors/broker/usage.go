package broker

import (
	"log/slog"

	"chronik/actors"
	"chronik/actors/node/budget"
	"chronik/actors/node/metric"
)

// usage reports the node's memory budget in metrics, and its refusals in the log.
type usage struct {
	shares []usageShare
	heap   heapWatch
}

type usageShare struct {
	kind, remedy string
	meter        *budget.Meter
	limit        int64
	logged       int64 // refusals
}

// register creates the gauges. waiting counts the replicas that wait for memory.
func (u *usage) register(n *actors.Node, waiting func() int64) {
	u.shares = []usageShare{
		{kind: "groups", meter: &n.Usage.Groups, limit: n.Budget.Groups(),
			remedy: "delete unused groups, lower offsets.retention.minutes"},
		{kind: "producers", meter: &n.Usage.Producers, limit: n.Budget.Producers(),
			remedy: "reuse producers instead of creating one per record"},
		{kind: "transactional_ids", meter: &n.Usage.TransactionalIDs, limit: n.Budget.TransactionalIDs(),
			remedy: "reuse transactional ids, lower transactional.id.expiration.ms"},
		{kind: "transaction_partitions", meter: &n.Usage.TransactionPartitions, limit: n.Budget.TransactionPartitions(),
			remedy: "end transactions sooner"},
		{kind: "schemas", meter: &n.Usage.Schemas, limit: n.Budget.Schemas(),
			remedy: "delete unused subjects permanently"},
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
		gauge("chronik_memory_limit_bytes", s.kind, func() int64 { return s.limit })
		gauge("chronik_memory_refusals_total", s.kind, s.meter.Refused)
	}
}

// refusalTicks is how often refusals are logged. Most responses have no room for a reason.
const refusalTicks = 100

func (u *usage) logRefusals(log *slog.Logger, tick uint64) {
	if tick%refusalTicks != 0 {
		return
	}
	for i := range u.shares {
		s := &u.shares[i]
		if refused := s.meter.Refused(); refused > s.logged {
			log.Warn("memory limit reached; refusing requests that need more; "+s.remedy+", or "+budget.Remedy,
				"kind", s.kind, "requests", refused-s.logged,
				"used", budget.Size(s.meter.Used()), "limit", budget.Size(s.limit))
			s.logged = refused
		}
	}
}
