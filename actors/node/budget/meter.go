package budget

import "sync/atomic"

// Usage is the estimated memory of what clients have created on a node.
type Usage struct {
	Groups, Producers, TransactionalIDs, TransactionPartitions, Schemas Meter
	// Kept counts the flushed entries that replicas keep for followers.
	Kept Meter
	// Copies counts the read-ahead bytes of replicas that copy segments from peers.
	Copies Meter
	// ProducerReserve is the part of Producers that this node has admitted beyond the limit.
	ProducerReserve Pool
	// CopiesUnsent counts the segment bytes that were read for peers and not yet sent.
	CopiesUnsent Meter
}

// Meter is the sum of several actors' estimates of their memory. It is safe for concurrent use. Actors check it and add
// to it in two steps, so it can exceed a limit by the amount that is admitted concurrently.
type Meter struct {
	used    Pool
	refused atomic.Int64
}

// Used returns the sum in bytes.
func (m *Meter) Used() int64 { return m.used.Load() }

// Refused returns how often Admit has returned false.
func (m *Meter) Refused() int64 { return m.refused.Load() }

// Admit reports whether more bytes fit below a limit. It does not add them.
func (m *Meter) Admit(bytes, limit int64) bool { return m.AdmitFor("", bytes, limit) }

// AdmitFor is Admit within a user's share; see Pool.
func (m *Meter) AdmitFor(user string, bytes, limit int64) bool {
	if bytes <= m.used.Room(user, limit) {
		return true
	}
	m.refused.Add(1)
	return false
}

// Update replaces an owner's part of the sum, which the owner keeps in held.
func (m *Meter) Update(held *int64, now int64) {
	if now != *held {
		m.used.Add("", now-*held)
		*held = now
	}
}

// Holding is a part of a Meter's sum that counts against a user's share.
type Holding struct {
	user  string
	bytes int64
}

// Hold sets a Holding's user and size, and adjusts the sum.
func (m *Meter) Hold(h *Holding, user string, bytes int64) {
	if user != h.user {
		m.used.Add(h.user, -h.bytes)
		*h = Holding{user: user}
	}
	if bytes != h.bytes {
		m.used.Add(user, bytes-h.bytes)
		h.bytes = bytes
	}
}

// Holdings are one owner's parts of a Meter's sum, in bytes by user.
type Holdings map[string]int64

// Grow adds to a user's part.
func (m *Meter) Grow(h *Holdings, user string, bytes int64) {
	if *h == nil {
		*h = Holdings{}
	}
	(*h)[user] += bytes
	m.used.Add(user, bytes)
}

// Replace sets an owner's Holdings to now, and adjusts the sum.
func (m *Meter) Replace(h *Holdings, now Holdings) {
	for user, bytes := range *h {
		m.used.Add(user, -bytes)
	}
	for user, bytes := range now {
		m.used.Add(user, bytes)
	}
	*h = now
}
