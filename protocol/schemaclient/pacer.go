package schemaclient

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	// requestInterval leaves the registry's other clients two thirds of Confluent Cloud's 75 reads a second.
	requestInterval = time.Second / 25
	// maxPause is the longest Retry-After that a request waits for.
	maxPause         = time.Minute
	throttledRetries = 6
	failedRetries    = 3
)

// Pacer rate-limits and retries the requests to an outside registry. It is not safe for concurrent use. Times are
// readings of a monotonic clock. The zero Pacer imposes no limit until the registry throttles a request.
type Pacer struct {
	limited bool
	next    time.Duration // before which no request starts
}

// NewPacer returns a Pacer, which is rate-limited from the start if the host is known to share one limit among all its clients.
func NewPacer(host string) Pacer {
	return Pacer{limited: strings.HasSuffix(strings.TrimSuffix(strings.ToLower(host), "."), ".confluent.cloud")}
}

// Admit returns 0 if a request may start now, and otherwise how long to wait before asking again.
func (p *Pacer) Admit(now time.Duration) (wait time.Duration) {
	if !p.limited {
		return 0
	}
	if now < p.next {
		return p.next - now
	}
	p.next = now + requestInterval
	return 0
}

// Attempt is a request that was throttled, or that the registry could not serve.
type Attempt struct {
	Status     int // 0 without a response
	RetryAfter time.Duration
	Retries    int // of this request so far
}

// Retry reports whether to repeat a request, and how long to wait before Admit. Throttling pauses all requests.
func (p *Pacer) Retry(now time.Duration, f Attempt) (wait time.Duration, again bool) {
	if f.Status != http.StatusTooManyRequests {
		wait = max(f.RetryAfter, 100*time.Millisecond<<(2*min(f.Retries, failedRetries)))
		return wait, f.Retries < failedRetries && wait <= maxPause
	}
	wait = max(f.RetryAfter, 250*time.Millisecond<<min(f.Retries, throttledRetries-1))
	p.limited, p.next = true, max(p.next, now+min(wait, maxPause))
	return wait, f.Retries < throttledRetries && wait <= maxPause
}

// RetryAfter parses the Retry-After header, which holds seconds or a date. It returns 0 if the header is absent or invalid.
func RetryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if date, err := http.ParseTime(text); err == nil {
		if sent, err := http.ParseTime(h.Get("Date")); err == nil { // the two clocks may differ
			now = sent
		}
		return max(date.Sub(now), 0)
	}
	seconds, _ := strconv.ParseUint(text, 10, 31) // the largest value if it is out of range
	return time.Duration(seconds) * time.Second
}
