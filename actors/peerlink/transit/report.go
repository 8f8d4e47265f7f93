package transit

import (
	"fmt"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/node/health"
	"chronik/actors/node/metric"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

const (
	reportEvery = 30 * time.Second
	// The condition is raised after lastingReports intervals in which at least 1/costlyPart of the bytes went directly.
	lastingReports, costlyPart = 4, 5
)

const (
	checkStore = "check the store's permissions, space and latency"
	useOne     = "set " + config.ObjectStoreReplication + "=one"
)

// causes describes the routes that are fallbacks.
var causes = [message.NumRoutes]struct{ label, problem, advice string }{
	message.RouteQuiet: {"quiet_partition", "each partition gets under 16 KiB/s, at least while its producers wait for the store",
		"use fewer partitions, or let producers send larger batches"},
	message.RouteBehind:   {"follower_behind", "followers are not in sync", "check their disks and connections"},
	message.RouteChanging: {"changing", "leaders or replicas are moving", "wait for the moves to end"},
	message.RouteWindow:   {"window_full", "single partitions get over about 25 MB/s or 6,000 batches a second", "add partitions"},
	message.RouteProducer: {"producer_waits", "the store would hold producers back: they have a backlog, or are idempotent " +
		"librdkafka with over 10 partitions on a node", "raise Java's batch.size, give librdkafka fewer partitions, or " + useOne},
	message.RouteStalled: {"slow_commit", "commits take over 100 ms, and so need every follower",
		"check the nodes' disks and CPUs"},
	message.RouteLarge: {"large_batch", "batches have about 4 MiB or more", "let producers send smaller batches"},
	message.RouteSmall: {"little_traffic", "the node sends under 2 MiB/s while producers wait for the store, which then does not pay",
		"let producers send larger batches, or " + useOne},
	message.RouteCapacity: {"capacity", "the appends in transit do not fit into the node's memory, or exceed about 80 MB/s to one peer",
		"add nodes, or " + budget.Remedy},
	message.RouteStoreSlow:   {"store_slow", "the store is slow", checkStore},
	message.RouteStoreFailed: {"store_failed", "requests to the store fail", checkStore},
}

// counters are the metrics of a node. The arrays have a counter for each cause.
type counters struct {
	carried           *metrics.Counter
	direct, fallbacks [message.NumRoutes]*metrics.Counter
}

func newCounters(node *actors.Node) counters {
	set := node.Metrics
	c := counters{carried: set.GetOrCreateCounter("chronik_transit_bytes_total")}
	for route, cause := range causes {
		if cause.label != "" {
			c.direct[route] = set.GetOrCreateCounter(metric.Name("chronik_transit_direct_bytes_total", "cause", cause.label))
			c.fallbacks[route] = set.GetOrCreateCounter(metric.Name("chronik_transit_fallbacks_total", "cause", cause.label))
		}
	}
	set.GetOrCreateGauge("chronik_transit_memory_bytes", func() float64 { return float64(node.Usage.Transit.Used()) })
	return c
}

// sentDirectly counts bytes that did not go through the store, unless the route is no fallback.
func (c *counters) sentDirectly(route message.Route, bytes int64) {
	if counter := c.direct[route]; counter != nil {
		counter.AddInt64(bytes)
	}
}

// totals returns the bytes by route, without message.RouteDirect.
func (c *counters) totals() (bytes [message.NumRoutes]int64) {
	for route, counter := range c.direct {
		if counter != nil {
			bytes[route] = int64(counter.Get())
		}
	}
	bytes[message.RouteStore] = int64(c.carried.Get())
	return bytes
}

// reporter raises a condition while fallbacks cost money.
type reporter struct {
	service *Service
	totals  [message.NumRoutes]int64 // at the last report
	costly  int                      // intervals in a row
}

// lacksRack reports whether a topic asks for the store, while this broker cannot tell which followers are in other racks.
func (r *reporter) lacksRack() bool {
	node := r.service.node
	im := node.View.Image()
	if own := im.Nodes[node.View.NodeID]; node.Env.Objects == nil || own == nil || own.Rack != "" || own.ControllerOnly {
		return false
	}
	for _, t := range im.ByID {
		if t.Deletion == nil && config.StoreReplicationOf(t.Configs) != config.StoreNone {
			return true
		}
	}
	return false
}

func (r *reporter) report() {
	s := r.service
	totals := s.counters.totals()
	var recent [message.NumRoutes]int64
	var all int64
	for route := range totals {
		recent[route] = totals[route] - r.totals[route]
		all += recent[route]
	}
	r.totals = totals
	direct := all - recent[message.RouteStore]
	recent[message.RouteStore] = 0
	cause := message.Route(slices.Index(recent[:], slices.Max(recent[:])))

	conditions := &s.node.Health.Conditions
	if r.lacksRack() {
		conditions.Raise(health.ReplicationDirect, health.Condition{
			Problem: config.ObjectStoreReplication + " has no effect, because the node has no rack", Advice: "set broker.rack on every node"})
		return
	}
	worthwhile := s.minObject * int64(reportEvery/config.TransitInterval) // less would go directly in any case
	if direct < worthwhile || direct < all/costlyPart {
		r.costly = 0
		conditions.Clear(health.ReplicationDirect, "")
		return
	}
	r.costly++
	if r.costly < lastingReports {
		return
	}
	problem, advice := causes[cause].problem, causes[cause].advice
	if failure := s.failure.Load(); failure != nil && cause == message.RouteStoreFailed {
		var detail string
		detail, advice = objectstore.SplitAdvice(*failure, advice)
		problem += ": " + detail
	}
	conditions.Raise(health.ReplicationDirect, health.Condition{Problem: fmt.Sprintf(
		"despite %s, %s/s of appends (%d %%) cross racks directly, because %s", config.ObjectStoreReplication,
		budget.Size(direct/int64(reportEvery/time.Second)), 100*direct/all, problem)}.Advise("%s", advice))
}
