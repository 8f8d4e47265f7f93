package ask

import "time"

// Backoff is an exponential backoff: a pause that doubles with each failure. The zero value is ready for use.
type Backoff struct{ last time.Duration }

// Next records a failure, and returns the pause before the next attempt: first, then twice the last, up to limit.
func (b *Backoff) Next(first, limit time.Duration) time.Duration {
	b.last = min(max(2*b.last, first), limit)
	return b.last
}

// Last returns the latest pause, or 0 after a success.
func (b *Backoff) Last() time.Duration { return b.last }

// Reset records a success.
func (b *Backoff) Reset() { b.last = 0 }

// Failing reports whether the last attempt has failed.
func (b *Backoff) Failing() bool { return b.last > 0 }
