package api

import (
	"time"

	"chronik/protocol/batch"
	"chronik/wal"
)

// With object.store.replication=all, a commit takes half a second. A producer has few requests in flight, so Java's default
// batches carry 160 KB/s to a partition, and the records of a backlog expire.
//
// Requests do not show whether a producer has a backlog. So a slow connection gets a trial now and then: its partitions commit
// fast, as in the mode one. The trial lasts for as long as the producer sends more than twice its previous rate.

const (
	// The rate is measured over backlogWindow. A gap of more than backlogGap shows that the producer has no backlog.
	backlogWindow, backlogGap = 3 * time.Second, 2 * time.Second

	// trialEvery allows two trials within Java's delivery timeout of 120 s. A trial begins at a multiple of it on the wall
	// clock, so that the producers of a partition share its cost, and a producer speeds up on all nodes at once.
	trialEvery = 45 * time.Second
	// trialStep is how long a trial lasts at least, and the most that one batch adds.
	trialStep = 400 * time.Millisecond
	// A trial is extended by at most maxTrialCredit ahead. After maxTrial, the rate is measured again.
	maxTrialCredit, maxTrial = time.Minute, 5 * time.Minute

	// A connection below minBacklogRate is not held back: one request in flight carries four times that.
	minBacklogRate = 8 << 10
	// At these rates to a partition, Java's buffer of 32 MiB drains in about half of the delivery timeout, and of the
	// transaction timeout of Kafka Streams, which is 10 s.
	safeRate, safeTransactionalRate = 512 << 10, 8 << 20
	// Such a transaction cannot wait for the next regular trial. It gets one when its rate rises by half, to minSurgeRate or more.
	minSurgeRate = 64 << 10
)

// backlogTrial is a connection's state. Rates are in bytes per second.
type backlogTrial struct {
	last   time.Duration // monotonic time of the last batch
	period int64         // of trialEvery, at the last batch
	window produceWindow

	rate    float64 // in the last window, or 0 if it was too low or too high for a trial
	average float64 // of recent windows

	began, until time.Duration // of the trial; until is 0 without one
	// hadBacklog is set if the last trial outlasted a window. The next one then follows the first slow window.
	hadBacklog bool
}

type produceWindow struct {
	from                     time.Duration
	bytes, batches, requests int
}

// producedBatch is the input of backlogTrial.
type producedBatch struct {
	at            time.Duration // monotonic
	wall          time.Time
	size          int
	first         bool // of its request
	transactional bool
}

// observe returns for how long the batch's partition should commit fast.
func (p *backlogTrial) observe(b producedBatch) time.Duration {
	period := b.wall.UnixNano() / int64(trialEvery)
	due, gap := period != p.period, b.at-p.last > backlogGap
	p.period, p.last = period, b.at
	if b.at < p.until {
		earned := time.Duration(float64(b.size) / (2 * p.rate) * float64(time.Second))
		p.until = min(p.until+min(earned, trialStep), b.at+maxTrialCredit, p.began+maxTrial)
		return p.until - b.at
	}
	if p.until > 0 || gap {
		p.restart(b.at, gap)
	}
	if b.first && b.at-p.window.from >= backlogWindow {
		urgent := p.closeWindow(b)
		due = due || urgent
	}
	if due && p.rate > 0 {
		p.began, p.until = b.at, b.at+trialStep
		return trialStep
	}
	p.window.bytes += b.size
	p.window.batches++
	if b.first {
		p.window.requests++
	}
	return 0
}

// restart begins to measure again, after a trial or a gap.
func (p *backlogTrial) restart(now time.Duration, gap bool) {
	if p.until > 0 {
		p.hadBacklog = p.until-p.began > backlogWindow
	}
	if gap {
		p.average = 0
	}
	p.until, p.rate, p.window = 0, 0, produceWindow{from: now}
}

// closeWindow updates the rates, and reports whether a trial cannot wait for its regular time.
func (p *backlogTrial) closeWindow(b producedBatch) (urgent bool) {
	w := p.window
	p.window = produceWindow{from: b.at}
	rate := float64(w.bytes) / (b.at - w.from).Seconds()
	surge := b.transactional && rate >= minSurgeRate && rate > 1.5*p.average
	p.average += (rate - p.average) / 3

	safe := float64(safeRate)
	if b.transactional {
		safe = safeTransactionalRate
	}
	p.rate = 0
	// A partition with a backlog has a batch in every request.
	if rate >= minBacklogRate && rate*float64(w.requests)/float64(w.batches) < safe {
		p.rate = rate
	}
	return surge || p.hadBacklog
}

// slowProducer is the state of a connection that has written to a topic in the mode all. From then on all its batches count,
// since all topics share its requests.
type slowProducer struct {
	trial  backlogTrial
	writes slowWrites
}

// fastCommitsFor returns for how long a batch's partition should not wait for the object store.
func (p *produceCall) fastCommitsFor(h *batch.Header, group wal.GroupID) time.Duration {
	c, now := p.Client, p.Monotonic()
	if c.slow == nil {
		c.slow = &slowProducer{}
	}
	if h.ProducerID >= 0 && c.usesLibrdkafka() && c.slow.writes.add(group, now) {
		return slowWritesFor
	}
	first := !p.observed
	p.observed = true
	return c.slow.trial.observe(producedBatch{at: now, wall: p.Began, size: int(h.Size), first: first, transactional: h.Transactional()})
}
