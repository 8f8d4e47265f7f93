// Package racktraffic counts the bytes that a node exchanges with each rack.
//
// # Invariants
//
//  1. A node without a rack counts nothing.
//  2. Each byte is counted on one node only, so the counts of all nodes add up: bytes between nodes are counted by
//     their sender.
//  3. The number of counters is bounded.
package racktraffic

import (
	"cmp"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"chronik/actors/node/metric"
)

// Kind says who is at the other end of a connection.
type Kind string

// The kinds of traffic. Replication is everything that nodes send each other.
const (
	Client      Kind = "client"
	Replication Kind = "replication"
)

// Unknown stands for the rack of a client or node that has none.
const Unknown = "unknown"

// maxRoutes is the number of counters from which further racks count as Unknown.
const maxRoutes = 512

// Route is a direction between two racks.
type Route struct {
	Kind Kind   `json:"kind"`
	From string `json:"from"`
	To   string `json:"to"`
}

// Count is the bytes of a route since the node started.
type Count struct {
	Route
	Bytes int64 `json:"bytes"`
}

// Counter counts the bytes of a route. A nil Counter counts nothing.
type Counter struct{ bytes atomic.Int64 }

// Add counts n bytes.
func (c *Counter) Add(n int) {
	if c != nil {
		c.bytes.Add(int64(n))
	}
}

// Counters has the counters of a node. It is safe for concurrent use.
type Counters struct {
	// Rack is the node's own. It is set before the first use.
	Rack string

	mu     sync.Mutex
	routes map[Route]*Counter
}

// To returns the counter of what the node sends to a rack, which is "" if it is not known.
func (c *Counters) To(kind Kind, rack string) *Counter {
	return c.counter(Route{kind, c.Rack, cmp.Or(rack, Unknown)}, Route{kind, c.Rack, Unknown})
}

// FromClients returns the counter of what the node receives from the clients in a rack.
func (c *Counters) FromClients(rack string) *Counter {
	return c.counter(Route{Client, cmp.Or(rack, Unknown), c.Rack}, Route{Client, Unknown, c.Rack})
}

func (c *Counters) counter(r, overflow Route) *Counter {
	if c.Rack == "" {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.routes == nil {
		c.routes = map[Route]*Counter{}
	}
	if c.routes[r] == nil && len(c.routes) >= maxRoutes {
		r = overflow
	}
	if c.routes[r] == nil {
		c.routes[r] = &Counter{}
	}
	return c.routes[r]
}

// All returns the counts, sorted by route.
func (c *Counters) All() (all []Count) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for r, counter := range c.routes {
		all = append(all, Count{r, counter.bytes.Load()})
	}
	slices.SortFunc(all, func(a, b Count) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return all
}

// WriteMetrics writes the counts in the Prometheus text format.
func (c *Counters) WriteMetrics(w io.Writer) {
	for _, n := range c.All() {
		metric.Sample(w, n.Bytes, "chronik_rack_bytes_total", "kind", string(n.Kind), "from", n.From, "to", n.To)
	}
}
