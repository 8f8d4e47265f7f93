package background

import "time"

// Bucket is a token bucket that is charged after the work, so a piece may exceed the burst. It starts full.
type Bucket struct {
	debt float64 // bytes; negative after an idle period
	rate float64
	at   time.Duration
	used bool
}

// Charge adds n bytes, or refunds them if n is negative, and returns the time needed to pay off the debt. The rate
// applies from now on.
func (b *Bucket) Charge(now time.Duration, n int, rate int64, burst int) time.Duration {
	if !b.used {
		b.debt, b.used = -float64(burst), true
	}
	now = max(now, b.at)
	b.debt = max(b.debt-float64(b.rate*(now-b.at).Seconds()), -float64(burst)) + float64(n)
	b.at, b.rate = now, float64(rate)
	return b.pause()
}

// pause returns the time needed to pay off the debt, counted from the last charge.
func (b *Bucket) pause() time.Duration {
	if b.debt <= 0 {
		return 0
	}
	return time.Duration(min(b.debt/max(b.rate, 0)*float64(time.Second), float64(24*time.Hour)))
}
