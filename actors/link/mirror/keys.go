package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/link/mirror/keycheck"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

const (
	// compareEvery is the interval for checking whether partitions with unverified keys have caught up.
	compareEvery = 500 * time.Millisecond
	// The bounds of the exponential backoff after an inconclusive comparison. Each attempt may read the whole partition.
	minCompareBackoff = 10 * time.Second
	maxCompareBackoff = 30 * time.Minute
)

// keysUnverified reports whether the partition's keys must be compared before a promotion.
func (p *partition) keysUnverified() bool {
	return p.tombstones.compacted && p.keys.end(&p.position) > 0
}

// doubtToStore returns the value to store as MirrorPosition.KeysDoubted, or 0 if it is unchanged or the feature level is
// below 5.
func (p *partition) doubtToStore() kafka.Offset {
	if p.keys.upTo == p.position.KeysDoubted || !p.manager.image.AtLeast(cluster.Level5) {
		return 0
	}
	return p.keys.upTo
}

// comparable reports whether a key comparison may start: the partition is not backing off, and has caught up since its latest
// gap, so that one comparison is enough.
func (p *partition) comparable() bool {
	p.refresh()
	complete := p.progress.complete
	caughtUp := p.polled && !complete.IsZero() && !complete.Before(p.keys.raised)
	unblocked := p.keys.unstable && p.position.Stable >= p.keys.upTo
	return caughtUp && (unblocked || p.keys.retryAt <= p.manager.monotonic())
}

func (p *partition) keyReport() *message.MirrorKeys {
	if !p.keysUnverified() {
		return nil
	}
	r := &message.MirrorKeys{Difference: p.keys.difference}
	if p.keys.err != nil {
		r.Error = p.keys.err.Error()
	}
	return r
}

func (d *keyDoubt) backOff(now time.Duration) {
	d.retryAt = now + d.backoff.Next(minCompareBackoff, maxCompareBackoff)
}

// keyChecks compares unverified keys with the source's, one partition of the node at a time.
type keyChecks struct {
	manager *manager
	waiting partitionSet
	timer   ask.Handle

	running *partition // nil if there is no comparison
	checker *actor.PID
	result  ask.Handle
	upTo    kafka.Offset // of the job
}

// request queues a partition for a key comparison if it needs one.
func (c *keyChecks) request(p *partition) {
	if c.needs(p) {
		c.waiting.add(p)
		c.schedule()
	}
}

func (c *keyChecks) needs(p *partition) bool {
	return p.source != nil && p.position.Stopped == "" && p.keysUnverified() && p.keys.difference == ""
}

func (c *keyChecks) schedule() {
	if c.timer.Pending() || c.running != nil || len(c.waiting) == 0 {
		return
	}
	c.timer = c.manager.box.After(compareEvery, c.advance)
}

// advance starts the next comparison if none is running and a partition is ready.
func (c *keyChecks) advance() {
	if c.running != nil {
		return
	}
	maps.DeleteFunc(c.waiting, func(p *partition, _ struct{}) bool { return !c.needs(p) })
	var next *partition
	for p := range c.waiting {
		// Pick the earliest retryAt, so that failing partitions do not starve the others.
		if p.comparable() && (next == nil || cmp.Or(cmp.Compare(p.keys.retryAt, next.keys.retryAt), cmp.Compare(p.group, next.group)) < 0) {
			next = p
		}
	}
	if next == nil {
		c.schedule()
		return
	}
	m := c.manager
	c.upTo = next.keys.upTo
	next.keys.unstable = next.position.Stable < c.upTo
	job := keycheck.Job{Topic: next.topic.Name,
		Partition: next.index, Group: next.group, Epoch: next.epoch, UpTo: c.upTo, Source: m.sourceReader(next.topic.Name, next.index),
		BytesPerSecond: next.source.link.BytesPerSecond, Memory: c.memory()}
	m.memory.limit -= job.Memory
	c.running, c.checker = next, m.ctx.Spawn(m.node.Runtime.Props(actors.KindMirror, keycheck.New(m.node)))
	c.result = ask.For(m.box, c.checker, ask.NoDeadline, func(to message.ReplyTo) *keycheck.Job {
		job.ReplyTo = to
		return &job
	}, func(r *keycheck.Result, _ error) { c.finished(next, r) })
}

func (c *keyChecks) memory() int64 { return c.manager.node.Budget.Mirrors() / 4 }

// cancel ends a partition's comparison, if it has one.
func (c *keyChecks) cancel(p *partition) {
	if c.running == p {
		c.result.Cancel()
		c.manager.ctx.Stop(c.checker)
		c.manager.memory.limit += c.memory()
		c.running = nil
		c.schedule()
	}
}

func (c *keyChecks) finished(p *partition, r *keycheck.Result) {
	c.cancel(p)
	log := c.manager.node.Env.Log.With("link", p.source.link.Name, "topic", p.topic.Name, "partition", p.index)
	p.keys.difference, p.keys.err = r.Difference, r.Err
	switch now := c.manager.monotonic(); {
	case r.Err != nil:
		p.keys.backOff(now)
	case r.Difference != "":
		log.Error("compacted mirror differs from its source", "error", r.Difference)
	case r.To < c.upTo:
		if p.keys.backoff.Failing() { // most transactions end before the second attempt
			p.keys.err = fmt.Errorf("a transaction is open since offset %d", r.To)
		}
		p.keys.backOff(now)
	case r.To < p.keys.upTo: // there was another gap
		p.keys.retryAt = now + compareEvery
	default:
		log.Info("compacted mirror has the keys of its source", "offset", r.To)
		p.keys = keyDoubt{upTo: kafka.NoOffset}
		p.storeIdle()
	}
	c.advance()
}
