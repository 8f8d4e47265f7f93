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
	// Transit counts the appends on their way through the object store.
	Transit Meter
	// LiveHeap and HeapExtent are the last measurements of env.Heap, or 0.
	LiveHeap, HeapExtent atomic.Int64
}

// Limit returns the current limit of Groups, Producers or TransactionalIDs. Each has its own share, and borrows half of
// what the other two leave unused. A loan cannot be recalled, so lending all would double the worst case.
func (u *Usage) Limit(m *Meter, b Budget) int64 {
	var own, unused int64
	shares := [...]int64{b.Groups(), b.Producers(), b.TransactionalIDs()}
	for i, kind := range [...]*Meter{&u.Groups, &u.Producers, &u.TransactionalIDs} {
		if kind == m {
			own = shares[i]
		} else {
			unused += shares[i] - kind.Used()
		}
	}
	return own + max(unused, 0)/2
}

// From these percentages of a limit, idle state is evicted if the operator allows that, and the node warns.
const (
	EvictPercent = 75
	WarnPercent  = 80
)

// Meter is the sum of several actors' estimates of their memory. It is safe for concurrent use. Actors check it and add
// to it in two steps, so it can exceed a limit by the amount that is admitted concurrently.
type Meter struct {
	used     Pool
	prefixes prefixes
	refused  atomic.Int64
	evicted  atomic.Int64
}

// Used returns the sum in bytes.
func (m *Meter) Used() int64 { return m.used.Load() }

// Refused returns how often bytes were not admitted.
func (m *Meter) Refused() int64 { return m.refused.Load() }

// AdmitFor reports whether more bytes fit into a user's share of a limit; see Pool. It does not add them.
func (m *Meter) AdmitFor(user string, bytes, limit int64) bool {
	if bytes <= m.used.Room(user, limit) {
		return true
	}
	m.refused.Add(1)
	return false
}

// AdmitPrefix is AdmitFor, but admits a Modest prefix up to a ceiling. So the application that has filled the limit
// does not stop the others, even when the node has taken over the state of a failed one.
func (m *Meter) AdmitPrefix(user, prefix string, bytes, limit, ceiling int64) bool {
	if bytes <= m.used.Room(user, limit) || (bytes <= m.used.Room(user, ceiling) && m.Modest(prefix, bytes, limit)) {
		return true
	}
	m.refused.Add(1)
	return false
}

// Modest reports whether more bytes would fit into half of a limit if no prefix held more than this one.
func (m *Meter) Modest(prefix string, bytes, limit int64) bool {
	return m.Used()+bytes-m.prefixes.excessOver(prefix) <= limit/2
}

// Largest returns the user and the prefix that hold most. Each is zero if there is none to name.
func (m *Meter) Largest() (user, prefix Holder) { return m.used.Largest(), m.prefixes.largest() }

// CountEviction records that an idle group or id was deleted before its time.
func (m *Meter) CountEviction() { m.evicted.Add(1) }

// Evicted returns how often CountEviction was called.
func (m *Meter) Evicted() int64 { return m.evicted.Load() }

// Add changes the sum, and the parts of a user and of a prefix. Either may be "".
func (m *Meter) Add(user, prefix string, bytes int64) {
	m.used.Add(user, bytes)
	m.prefixes.add(prefix, bytes)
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
	Prefix string // optional; it must not change while bytes are held
	user   string
	bytes  int64
}

// Hold sets a Holding's user and size, and adjusts the sum.
func (m *Meter) Hold(h *Holding, user string, bytes int64) {
	if user != h.user {
		m.Add(h.user, h.Prefix, -h.bytes)
		h.user, h.bytes = user, 0
	}
	if bytes != h.bytes {
		m.Add(user, h.Prefix, bytes-h.bytes)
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
