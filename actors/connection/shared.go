package connection

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/api"
	"chronik/actors/env"
	"chronik/actors/node/budget"
	"chronik/actors/node/loglimit"
	"chronik/actors/node/metric"
	"chronik/protocol"
	"chronik/protocol/quota"
)

// Shared is what all connections of a node share. It is safe for concurrent use.
type Shared struct {
	*api.Shared

	// Outcast is set by the broker while this node is no longer a member of the cluster. Requests then
	// close their connection.
	Outcast atomic.Bool

	open         atomic.Int64
	stalledBytes atomic.Int64    // response memory of connections that sent no response in their last second
	byUser       budget.Pool     // connections that have authenticated
	decoding     budget.Pool     // memory for decoding that large requests under way may need, in bytes
	working      budget.Pool     // memory for decompression that handlers are using, in bytes
	frames       env.FrameMemory // nil if the network cannot limit it
	pins         env.PinLimit    // likewise
	trickles     quota.Meters    // see userTrickle
	complain     loglimit.Limiter

	incompatible incompatible

	seconds           map[int16]*metric.Latency // by API key
	bytesIn, bytesOut *metrics.Counter
	malformed         *metrics.Counter
	refused           *metrics.Counter
	evicted           *metrics.Counter
}

// NewShared is called once per node.
func NewShared(node *actors.Node) *Shared {
	set := node.Metrics
	if set == nil {
		set = metrics.NewSet()
	}
	s := &Shared{Shared: api.NewShared(set), seconds: map[int16]*metric.Latency{}}
	for _, key := range api.Keys() {
		s.seconds[key] = metric.NewLatency(set, metric.Name("chronik_request_seconds", "api", protocol.Name(key)))
	}
	s.incompatible.register(set)
	s.bytesIn = set.GetOrCreateCounter("chronik_client_bytes_received_total")
	s.bytesOut = set.GetOrCreateCounter("chronik_client_bytes_sent_total")
	s.malformed = set.GetOrCreateCounter("chronik_requests_malformed_total")
	s.refused = set.GetOrCreateCounter("chronik_connections_refused_total")
	set.GetOrCreateGauge("chronik_connections", func() float64 { return float64(s.open.Load()) })
	s.evicted = set.GetOrCreateCounter("chronik_connections_evicted_total")
	s.Budget = node.Budget
	if network, ok := node.Env.Network.(env.MeteredNetwork); ok {
		s.frames = network.NewFrameMemory(cmp.Or(node.Config().QueuedRequestBytes, node.Budget.Requests()))
		set.GetOrCreateGauge("chronik_request_memory_bytes", func() float64 {
			bytes, _ := s.frames.Usage()
			return float64(bytes + s.decoding.Load() + s.working.Load())
		})
		set.GetOrCreateGauge("chronik_connections_waiting_for_memory", func() float64 {
			_, waiting := s.frames.Usage()
			return float64(waiting)
		})
		s.pins = network.NewPinLimit(node.Budget.Mapped())
		set.GetOrCreateGauge("chronik_zero_copy_pinned_bytes", func() float64 { return float64(s.pins.Usage().Pinned) })
		set.GetOrCreateGauge("chronik_zero_copy_bytes_total", func() float64 { return float64(s.pins.Usage().Spliced) })
		set.GetOrCreateGauge("chronik_zero_copy_fallback_bytes_total", func() float64 { return float64(s.pins.Usage().Copied) })
	}
	return s
}

// Open returns the number of connections.
func (s *Shared) Open() int64 { return s.open.Load() }

// Limit returns how many connections the node accepts.
func Limit(n *actors.Node) int64 { return maxConnections(n.Config(), n.Budget) }

// Refused counts connections that were closed before they had an actor.
func (s *Shared) Refused(n int) { s.refused.Add(n) }

var errTooMany = errors.New("too many connections; raise max.connections or, if that is not set, node.memory.bytes")
