package budget

import "sync/atomic"

// Usage is the estimated memory of what clients have created on a node.
type Usage struct {
	Groups, Producers, TransactionalIDs, TransactionPartitions Meter
}

// Meter is the sum of several actors' estimates of their memory. It is safe for concurrent use. Actors check it
// and add to it in two steps, so it can pass a limit by what is admitted at the same moment.
type Meter struct {
	used, refused atomic.Int64
}

// Used returns the sum in bytes.
func (m *Meter) Used() int64 { return m.used.Load() }

// Refused returns how often Admit has returned false.
func (m *Meter) Refused() int64 { return m.refused.Load() }

// Admit reports whether more bytes fit below a limit. It does not add them.
func (m *Meter) Admit(bytes, limit int64) bool {
	if m.used.Load()+bytes <= limit {
		return true
	}
	m.refused.Add(1)
	return false
}

// Update replaces an owner's part of the sum, which the owner keeps in held.
func (m *Meter) Update(held *int64, now int64) {
	if now != *held {
		m.used.Add(now - *held)
		*held = now
	}
}
