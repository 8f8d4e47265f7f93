package restproxy

import (
	"maps"
	"math"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/budget"
	"chronik/wal"
)

const (
	// maxRecords is the most records of a request. A stream has no limit.
	maxRecords = 50_000
	// bodyCopies is the memory needed per byte of a body, which is copied when it is decoded, batched and framed.
	bodyCopies = 6
	// recordMemory is the memory overhead per record.
	recordMemory = 512
	// memoryStep is the unit in which a request reserves memory.
	memoryStep = 32 << 10
	// maxWait is how long a request waits for memory, and for the end of its throttle time.
	maxWait = 5 * time.Second
	// throttleRecheck is how often a throttle is rechecked, so that it ends soon after its quota is raised or removed.
	throttleRecheck = time.Second
)

// memory divides budget.RESTProxy among the requests.
type memory struct {
	limit int64
	mu    sync.Mutex
	pool  budget.Pool
	freed chan struct{} // wakes the request that has waited longest
}

func (m *memory) wake() {
	select {
	case m.freed <- struct{}{}:
	default:
	}
}

// maxBody returns the size limit of a body after decompression, and of a record in a stream.
func (m *memory) maxBody() int64 { return min(max(m.limit/4, 2<<20), 16<<20) }

// resize resizes a request's reservation from held to wanted bytes, and reports whether it succeeded. A reservation can
// grow to any size while the other requests leave room.
func (m *memory) resize(user string, held, wanted int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pool.Add(user, -held)
	if wanted <= held {
		m.pool.Add(user, wanted)
		m.wake()
		return true
	}
	if m.pool.Overdraw(user, wanted, m.limit) {
		return true
	}
	m.pool.Add(user, held)
	return false
}

var errNoMemory = fail(http.StatusServiceUnavailable, "the proxy's memory is in use; try again, or %s", budget.Remedy)

// hold resizes the call's reservation to input bytes plus those added by charge. It waits up to maxWait for the memory.
func (c *call) hold(input int64) *failure {
	c.input = input
	wanted := (c.input + c.charged + memoryStep - 1) / memoryStep * memoryStep
	if wanted == c.held {
		return nil
	}
	pause := 250 * time.Millisecond // polls, since the signal may go to a user who is at its share
	if c.held > 0 {
		pause = 5 * time.Millisecond // a request that holds memory goes first, so that it ends and frees it
	}
	began, woken := time.Now(), false
	for !c.memory.resize(c.user, c.held, wanted) {
		if time.Since(began) >= maxWait {
			return errNoMemory
		}
		select {
		case <-c.memory.freed:
			woken = true
		case <-time.After(pause):
		case <-c.r.Context().Done():
			return errCanceled
		}
	}
	c.held = wanted
	if woken {
		c.memory.wake() // there may be room for another
	}
	return nil
}

// charge reserves n more bytes, for memory that the input size does not account for.
func (c *call) charge(n int) *failure {
	if c.charged+int64(n) > maxRecords*recordMemory+bodyCopies*c.memory.maxBody() {
		return fail(http.StatusRequestEntityTooLarge, "the encoded records take too much memory; send fewer at a time")
	}
	c.charged += int64(n)
	return c.hold(c.input)
}

// pauses tracks the users that a broker has throttled. Like a Kafka client, the proxy sends nothing for them meanwhile.
type pauses struct {
	mu     sync.Mutex
	byUser map[string]pause
}

type pause struct {
	end, checked time.Time
	node         wal.ReplicaID // the node that imposed it
}

// set records a throttle time, keeping the user's longest. Only the node that imposed a throttle can shorten it.
func (p *pauses) set(principal string, node wal.ReplicaID, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if p.byUser == nil {
		p.byUser = map[string]pause{}
	}
	maps.DeleteFunc(p.byUser, func(_ string, old pause) bool { return old.end.Before(now) })
	if old := p.byUser[principal]; old.node == node || now.Add(d).After(old.end) {
		p.byUser[principal] = pause{now.Add(d), now, node}
	}
}

func (p *pauses) left(principal string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(time.Until(p.byUser[principal].end), 0)
}

// due returns the node to ask whether a user is still throttled, at most once per throttleRecheck, and otherwise 0.
func (p *pauses) due(principal string) wal.ReplicaID {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.byUser[principal]
	if time.Until(old.end) <= 0 || time.Since(old.checked) < throttleRecheck {
		return 0
	}
	p.byUser[principal] = pause{old.end, time.Now(), old.node}
	return old.node
}

// awaitQuota waits until the caller's throttle time has ended, or refuses the call if that is after the deadline.
func (c *call) awaitQuota(deadline time.Time) *failure {
	for principal := c.caller.Subject.Principal; ; {
		if node := c.pauses.due(principal); node != 0 {
			_, left, _ := c.send(node, &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{}}, 0)
			c.pauses.set(principal, node, left)
		}
		left := c.pauses.left(principal)
		switch {
		case left == 0:
			return nil
		case left > time.Until(deadline):
			return fail(http.StatusTooManyRequests, "the user is over its quota; try again in %.0f s", math.Ceil(left.Seconds()))
		case !sleep(c.stopping, min(left, throttleRecheck)):
			return errStopping
		}
	}
}

// setRetryAfter tells a throttled caller when to retry.
func (c *call) setRetryAfter() {
	if left := c.pauses.left(c.caller.Subject.Principal); left > 0 {
		c.w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(left.Seconds()))))
	}
}
