package api

import (
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/access/throttle"
	"chronik/actors/node/budget"
	"chronik/actors/registry/validation"
)

// Shared has the counters and limits that all connections of a node share. It is safe for concurrent use.
type Shared struct {
	// Budget is the node's memory. It is set before the first connection.
	Budget budget.Budget
	// Validation checks records against schemas. It is set before the first connection.
	Validation *validation.Service

	sessionBytes  budget.Pool // of fetch sessions and share sessions
	recompressed  budget.Pool // batches that were compressed anew, and that replicas have not taken yet
	sessionCount  budget.Pool // fetch sessions
	shareSessions budget.Pool
	shareNumbers  atomic.Uint64 // number of the newest share session
	sessionIDs    atomic.Int32  // id of the newest fetch session
	coldBytes     budget.Pool   // of responses that are being built or sent; see response_memory.go
	problems      problemTable
	leaderGaps    leaderGaps

	throttle *throttle.Shared
	fetching fetchActivities

	recordsIn, recordsOut         *metrics.Counter
	recordBytesIn, recordBytesOut *metrics.Counter
	topics                        topicMetrics
	errors                        errorMetrics
}

// NewShared returns the Shared of a node, and registers its metrics with set.
func NewShared(set *metrics.Set) *Shared {
	s := &Shared{}
	s.errors.set = set
	s.problems.lines.Burst, s.problems.lines.Every = 10, 10*time.Second
	set.RegisterMetricsWriter(s.topics.write)
	s.throttle = throttle.NewShared(set)
	s.recordsIn = set.GetOrCreateCounter("chronik_records_received_total")
	s.recordsOut = set.GetOrCreateCounter("chronik_records_sent_total")
	s.recordBytesIn = set.GetOrCreateCounter("chronik_record_bytes_received_total")
	s.recordBytesOut = set.GetOrCreateCounter("chronik_record_bytes_sent_total")
	set.GetOrCreateGauge("chronik_fetch_sessions", func() float64 { return float64(s.sessionCount.Load()) })
	set.GetOrCreateGauge("chronik_share_sessions", func() float64 { return float64(s.shareSessions.Load()) })
	set.GetOrCreateGauge("chronik_session_memory_bytes", func() float64 { return float64(s.sessionBytes.Load()) })
	set.GetOrCreateGauge("chronik_response_memory_bytes", func() float64 { return float64(s.coldBytes.Load()) })
	return s
}
