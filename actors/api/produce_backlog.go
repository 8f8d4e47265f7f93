package api

import (
	"math"
	"time"

	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/wal"
)

// With object.store.replication=all, a commit takes half a second. A producer has few requests in flight, so Java's default
// batches carry 160 KB/s to a partition, and the records of a backlog expire.
//
// Requests do not show whether a producer has a backlog. So a slow connection gets a trial now and then: its partitions commit
// fast, as in the mode one. The trial continues while the producer sends over twice its recent peak rate, up to a time limit.

const (
	// The rate is measured over backlogWindow. A gap of more than backlogGap shows that the producer has no backlog.
	backlogWindow, backlogGap = 3 * time.Second, 2 * time.Second

	// trialStep is how long a trial lasts at least, and the most that one batch adds.
	trialStep = 400 * time.Millisecond
	// A trial ends at most maxTrialCredit after its last batch.
	maxTrialCredit = time.Minute
	// It also ends after firstTrialLimit, since the previous rate may have been low for other reasons. The limit doubles with
	// each trial in a row that finds a backlog, up to maxDoublings times.
	firstTrialLimit, maxDoublings = 15 * time.Second, 4

	// Rates are in bytes per second. Below minBacklogRate, a connection gets no trial.
	minBacklogRate = 1 << 10
	// One that sends safeRate or more to each partition gets none either: Java's default buffer then drains in 4 s, and 1 GiB in
	// about 2 minutes.
	safeRate = 8 << 20
	// A backlog usually begins with a surge, which gets a trial at once: a rate of minSurgeRate or more that exceeds the peak by half.
	minSurgeRate = 24 << 10
	// A transaction may time out before the next regular trial, so a partition's oldest one gets a trial between these ages.
	slowTransactionFrom, slowTransactionUntil = 3 * time.Second, 7 * time.Second

	// The peak fades, since it may date from a time when commits were fast.
	peakHalfLife = 40 * time.Second
)

// backlogTrial is a connection's state. Regular trials begin at multiples of config.BacklogTrialInterval on the wall clock, so
// that the producers of a partition share their cost, and a producer speeds up on all nodes at once.
type backlogTrial struct {
	last   time.Duration // monotonic time of the last batch
	period int64         // number of the interval in which the last batch arrived
	window produceWindow

	rate float64 // of the last window, or 0 if that allows no trial
	// peak is the highest rate of recent slow windows. A single window could be a lull.
	peak   float64
	peakAt time.Duration

	began, until time.Duration // of the trial; until is 0 without one
	// backlogs counts consecutive trials that lasted longer than a window. While it is positive, the first slow window starts a trial.
	backlogs int
}

type produceWindow struct {
	from                     time.Duration
	bytes, batches, requests int
}

// producedBatch is the input of backlogTrial.
type producedBatch struct {
	at    time.Duration // monotonic
	wall  time.Time
	size  int
	first bool // of its request
	// transactionAge is that of the partition's oldest open transaction, if the batch is transactional.
	transactionAge time.Duration
}

// observe returns for how long the batch's partition should commit fast.
func (t *backlogTrial) observe(b producedBatch) time.Duration {
	period := b.wall.UnixNano() / int64(config.BacklogTrialInterval)
	regular, gap := period != t.period, b.at-t.last > backlogGap
	t.period, t.last = period, b.at
	if b.at < t.until {
		earned := time.Duration(float64(b.size) / (2 * t.peak) * float64(time.Second))
		t.until = min(t.until+min(earned, trialStep), b.at+maxTrialCredit, t.began+firstTrialLimit<<t.backlogs)
		return t.until - b.at
	}
	if t.until-t.began > backlogWindow {
		t.backlogs = min(t.backlogs+1, maxDoublings)
	} else if t.until > 0 {
		t.backlogs = 0
	}
	if t.until > 0 || gap {
		t.until, t.rate, t.window = 0, 0, produceWindow{from: b.at}
	}
	surge := false
	if b.first && b.at-t.window.from >= backlogWindow {
		surge = t.closeWindow(b.at)
	}
	slowTransaction := b.transactionAge >= slowTransactionFrom && b.transactionAge < slowTransactionUntil
	if t.rate > 0 && (regular || surge || slowTransaction || t.backlogs > 0) {
		if slowTransaction { // it cannot wait for the peak to fade
			t.peak = t.rate
		}
		t.began, t.until = b.at, b.at+trialStep
		return trialStep
	}
	t.window.bytes += b.size
	t.window.batches++
	if b.first {
		t.window.requests++
	}
	return 0
}

// closeWindow measures the window, and begins the next.
func (t *backlogTrial) closeWindow(now time.Duration) (surge bool) {
	w := t.window
	t.window = produceWindow{from: now}
	rate := float64(w.bytes) / (now - w.from).Seconds()
	// A partition with a backlog has a batch in every request, so it gets the mean batch size for each.
	partitionRate := rate * float64(w.requests) / float64(w.batches)
	if rate < minBacklogRate || partitionRate >= safeRate {
		t.rate = 0
		return false
	}
	faded := t.peak * math.Exp2(-float64(now-t.peakAt)/float64(peakHalfLife))
	t.rate, t.peakAt = rate, now
	t.peak = max(rate, faded)
	return rate >= minSurgeRate && rate > 1.5*faded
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
	b := producedBatch{at: now, wall: p.Began, size: h.Size, first: !p.observed}
	p.observed = true
	if h.Transactional() {
		b.transactionAge = c.Node.Health.Transactions.Age(uint64(group), now)
	}
	return c.slow.trial.observe(b)
}
