package link

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/message"
	"chronik/wal"
)

const (
	// smallLag is the lag below which a drain begins.
	smallLag = 2 * time.Second
	// drainRetries is how many times a drain is retried after a transient fault. Writes resume for retryDelay in between.
	drainRetries = 3
	retryDelay   = 5 * time.Second
	// itemGrace is how long a checklist item that needs --accept may stay open before the attempt fails.
	itemGrace = 5 * time.Second
	canceled  = admincall.PromotionCanceled
)

// fallback is an error that abandons a promotion attempt. After any other error, the attempt waits and repeats the step.
type fallback struct {
	error
	retry bool
}

func (f *fallback) Unwrap() error { return f.error }

func failf(format string, args ...any) error { return &fallback{error: fmt.Errorf(format, args...)} }

var (
	errChanged    = errors.New("the topics were modified concurrently")
	errCatchingUp = errors.New("catching up")
)

// promotion takes the topics of one attempt to their next state: from waiting to Draining, which is a new attempt, or
// from Draining to Promoting or back.
type promotion struct {
	r      *runner
	topics topics
	began  time.Duration
	index  wal.Index // of an image that has the attempt

	working, abandoning, releasing job

	checked   bool          // the source can be fenced
	blockedAt time.Duration // since when an item that needs --accept has been open, or 0
	drain     drain
	waiting   error
}

func newPromotion(r *runner) *promotion {
	p := &promotion{r: r, began: r.now(), index: r.image().Index, waiting: errCatchingUp}
	p.drain.promotion = p
	return p
}

// request returns the operator's request, from the topic that stores all of it.
func (p *promotion) request() *cluster.Promotion {
	for _, t := range p.topics {
		if request := t.Mirror.Promotion; request.Topics != "" || len(request.Accepted) > 0 {
			return request
		}
	}
	return p.topics[0].Mirror.Promotion
}

func (p *promotion) draining() bool { return p.topics[0].Mirror.State == cluster.Draining }

func (p *promotion) tick() {
	h, age := p.r.host, p.r.now()-p.began
	var ended *fallback
	switch {
	case p.request().Abandoned != "":
		p.releasing.every(h, time.Second, p.fallBack)
	case errors.As(p.waiting, &ended):
		p.abandon(ended.Error(), ended.retry)
	case p.r.link.Paused:
		p.abandon("the link was paused", false)
	case p.draining() && age > p.drain.timeout():
		p.abandon(p.drain.timedOut(age), true)
	case p.draining():
		p.work(0, p.drain.advance)
	case p.request().Retries == drainRetries || age > retryDelay:
		p.work(idleTick+p.r.interval(0)/10, p.prepare)
	}
}

func (p *promotion) work(interval time.Duration, advance step) {
	p.working.every(p.r.host, interval, func(done func()) {
		advance(func(err error) {
			if err != nil {
				p.waiting = err
			}
			done()
		})
	})
}

// prepare runs the checks and copies that do not need writes to be paused, and then begins the drain.
func (p *promotion) prepare(done func(error)) {
	r := p.r
	request := *p.request()
	attempt := p.topics[0].Mirror.Attempt
	ts := p.topics
	plan := fencePlan{}
	got := reports{}
	caughtUp := func(next func(error)) {
		poll(r.host, ts, 0, func(polled reports) {
			got = polled
			err := got.check(ts, func(report *message.MirrorReport) error { return nearEnd(report, request.Fence) })
			next(r.explain(cmp.Or(err, p.admitKeys(ts, got))))
		})
	}
	planFence := func(next func(error)) { plan.read(r, ts, &request, next) }
	var steps []step
	if !p.checked { // a missing right is reported now, not after hours of copying
		steps = append(steps, planFence)
	}
	sequence(done, append(steps,
		func(next func(error)) {
			p.checked = true
			caughtUp(next)
		},
		func(next func(error)) { r.discovery.run(true, next) },
		func(next func(error)) {
			var err error
			ts, err = p.members(attempt)
			next(err)
		},
		func(next func(error)) {
			r.syncs.rehearse(got.ends(ts), request.Switchover, func(synced checklist.List, err error) {
				if err == nil {
					err = p.withGrace(r.admit(ts, &request, synced))
				}
				next(err)
			})
		},
		planFence,
		caughtUp,
		func(next func(error)) {
			drainAttempt := r.attempts.next(r.host)
			c := ts.edit(func(t *cluster.Topic, m *cluster.Mirror) {
				m.Promotion = new(request)
				m.Promotion.Resume = m.State
				m.State = cluster.Draining
				m.Attempt = drainAttempt
				m.Failure = ""
				m.DeniesWrites, m.AllowsReads = plan[t.Name].deny, plan[t.Name].allow
			})
			storeOnce(c, request.Topics, request.Accepted)
			r.commit(c, "draining mirrors", next)
		})...)
}

// members returns the current topics of a waiting attempt. A promotion of all topics includes new ones.
func (p *promotion) members(attempt int64) (topics, error) {
	all := p.r.current().copying()
	ts := all.where(func(m *cluster.Mirror) bool {
		return m.Promotion != nil && m.Attempt == attempt && m.Promotion.Abandoned == ""
	})
	if len(ts) == 0 {
		return nil, errChanged
	}
	if p.request().All {
		ts = slices.Concat(ts, all.where(func(m *cluster.Mirror) bool { return m.Promotion == nil }))
	}
	return ts, nil
}

// withGrace turns err into a fallback once items that only the operator can resolve have been open for itemGrace. Other errors
// are returned unchanged.
func (p *promotion) withGrace(err error) error {
	open, ok := errors.AsType[*openItems](err)
	if !ok || !open.needsName() {
		p.blockedAt = 0
		return err
	}
	p.blockedAt = cmp.Or(p.blockedAt, p.r.now())
	if p.r.now()-p.blockedAt < itemGrace {
		return err
	}
	return &fallback{error: err}
}

func nearEnd(r *message.MirrorReport, fences bool) error {
	switch lag := lagOf(r); {
	case lag.Records < 0:
		return errors.New("the source has not answered yet")
	case lag.Records > 0 && (lag.Ms < 0 || lag.Ms > smallLag.Milliseconds()):
		return fmt.Errorf("%w, %d offsets behind", errCatchingUp, lag.Records)
	case !fences:
		return openTransaction(r)
	}
	return nil
}

// check returns a fallback if any partition has stopped, or else the error of the first partition that is not ready.
func (rs reports) check(ts topics, ready func(*message.MirrorReport) error) (first error) {
	for _, t := range ts {
		for _, p := range t.Partitions {
			var err error
			switch r := rs[p.Group]; {
			case r == nil:
				err = errors.New(noLeader)
			case r.Stopped:
				return failf("%s-%d has stopped: %s", t.Name, p.Index, r.Problem)
			case r.Problem != "":
				err = errors.New(r.Problem)
			default:
				err = ready(r)
			}
			if err != nil && first == nil {
				first = fmt.Errorf("%s-%d: %w", t.Name, p.Index, err)
			}
		}
	}
	return first
}

// explain adds a hint about --force to err if the source may be lost.
func (r *runner) explain(err error) error {
	if err != nil && r.discovery.err != nil {
		return fmt.Errorf("%w; if the source is lost, use --force", err)
	}
	return err
}

func (p *promotion) abandon(why string, retry bool) {
	p.abandoning.every(p.r.host, idleTick, func(done func()) {
		p.r.commit(abandon(p.topics, why, retry), "abandoning promotion: "+why, func(error) { done() })
	})
}

func abandon(ts topics, why string, retry bool) *message.AlterLink {
	return ts.edit(func(_ *cluster.Topic, m *cluster.Mirror) {
		m.Promotion.Abandoned = fmt.Sprintf("%.500s", why)
		if !retry {
			m.Promotion.Retries = 0
		}
	})
}

// fallBack releases the fence of an abandoned attempt, and only then lets forwarded writes flow again.
func (p *promotion) fallBack(done func()) {
	r, ts := p.r, p.topics
	var steps []step
	if p.draining() && p.request().Fence {
		steps = append(steps, r.confirm(ts), func(next func(error)) { releaseSource(r, ts, next) })
	}
	steps = append(steps, func(next func(error)) {
		attempt := r.attempts.next(r.host)
		r.commit(ts.edit(func(_ *cluster.Topic, m *cluster.Mirror) {
			if m.State == cluster.Draining {
				m.State = m.Promotion.Resume
			}
			m.Attempt = attempt
			m.Failure = m.Promotion.Abandoned
			m.DeniesWrites, m.AllowsReads = false, false
			m.Promotion.Abandoned = ""
			m.Promotion.Retries--
			if m.Promotion.Retries < 0 {
				m.Promotion = nil
			}
		}), "promotion fell back", next)
	})
	sequence(func(err error) {
		if err != nil {
			p.waiting = fmt.Errorf("releasing the source's fence: %w", err)
		}
		done()
	}, steps...)
}

// confirm returns a step that fails unless ts is unchanged in the latest committed metadata. It keeps a deposed leader from
// changing the source.
func (r *runner) confirm(ts topics) step {
	return func(done func(error)) {
		r.barrier(func(err error) {
			if err == nil && !ts.unchanged(r.image()) {
				err = errChanged
			}
			done(err)
		})
	}
}
