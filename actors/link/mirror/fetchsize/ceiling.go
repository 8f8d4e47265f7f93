// Package fetchsize finds the size of a fetch that a source can serve in time.
//
// Kafka reads tiered records until a fetch is full. If that takes too long, it returns nothing, and no error. The limit
// is remote.fetch.max.wait.ms (500 ms), or the fetch's own wait in releases that lack this config.
package fetchsize

import "time"

const (
	// Min is the lowest ceiling.
	Min = 64 << 10
	// SlowWait is the maximum wait to set on a fetch from a slow source.
	SlowWait = 2 * time.Second
	// A ceiling that reaches lifted is removed, since no fetch is that large.
	lifted = 16 << 20
)

// Ceiling bounds the fetches of one connection. The zero value is no bound.
type Ceiling struct{ bytes int64 }

// Lowered reports whether there is a bound.
func (c *Ceiling) Lowered() bool { return c.bytes > 0 }

// Limit returns the bytes to ask for.
func (c *Ceiling) Limit(wanted int64) int64 {
	if c.Lowered() {
		return min(wanted, c.bytes)
	}
	return wanted
}

// Missed lowers the ceiling after the source returned nothing although it has records.
func (c *Ceiling) Missed(asked int64) { c.bytes = max(asked/2, Min) }

// Served raises the ceiling after the source returned records. It rises slowly, so that only one fetch in twelve is too large.
func (c *Ceiling) Served() {
	c.bytes += c.bytes / 16
	if c.bytes >= lifted {
		c.bytes = 0
	}
}
