package background

import (
	"slices"
	"time"
)

const (
	// period is how long commits are gathered for one decision. If they are more than sparse apart, they are ignored:
	// an occasional offset commit must not slow a replay.
	period, sparse = 100 * time.Millisecond, 500 * time.Millisecond
	// idleAfter is how long clients count as active after the last period, and a class after its last piece of work.
	idleAfter = time.Second
	// A period is slow if a commit took more than slowTimes the baseline, plus a margin.
	slowTimes = 2
	// The margin for work that needs only CPU is wider, so that the disk's jitter does not slow it. A commit that
	// waits for a CPU loses a time slice or more.
	diskMargin, cpuMargin = time.Millisecond, 5 * time.Millisecond
	// unknownBaseline is assumed until there were commits without background work.
	unknownBaseline = 5 * time.Millisecond
	// quietPeriods is how many periods make up the baseline.
	quietPeriods = 9
	// settle is how long after a piece a commit may still be delayed by it.
	settle = 100 * time.Millisecond
	// All work pauses for probeFor to measure the baseline: every probeEvery while commits are slow, and otherwise
	// every probeAtLeast.
	probeFor, probeEvery, probeAtLeast = 400 * time.Millisecond, 5 * time.Second, time.Minute
	// heavyLoad is the log's rate from which a loss of throughput counts.
	heavyLoad = 24 << 20
	// startRate is the shared rate after an idle period.
	startRate = 64 << 20
	// maxRate caps the shared rate, so that a few halvings bring it back down: pieces beyond the burst are delayed at any
	// rate, and would raise it without end.
	maxRate = 8 << 30
)

// commits summarizes the commits of one period.
type commits struct {
	from, to, slowest time.Duration
	length            time.Duration // since the end of the previous period
	bytes             int64
	count             int
	sum               time.Duration
	backlogged        bool  // producers have waited for the segment writer
	work              int64 // bytes of background work on the disk
}

func (p commits) max() time.Duration  { return p.slowest }
func (p commits) mean() time.Duration { return p.sum / time.Duration(p.count) }
func (p commits) rate() int64         { return int64(float64(p.bytes) / p.length.Seconds()) }

// sharedRate is the rate of each class that competes with commits for one resource.
type sharedRate struct {
	rate    int64
	halved  time.Duration
	binding bool // the rate has delayed work in this period
}

// adjust halves the rate after a slow period, and otherwise raises it.
func (r *sharedRate) adjust(now, length time.Duration, slow bool) {
	switch {
	case slow && now-r.halved > 2*settle: // earlier commits tell nothing about the last change
		r.rate, r.halved = max(r.rate/2, minRate), now
	case !slow && (r.binding || r.rate < startRate):
		r.rate += int64(float64(r.rate/8) * float64(min(length, sparse)) / float64(period))
		r.rate = min(r.rate, maxRate)
	}
}

// feedback derives the shared rates from the latency of commits. Times are monotonic.
type feedback struct {
	disk, cpu  sharedRate
	saturation diskLimit     // caps floors
	overload   diskLimit     // also caps policy.keepUp
	queueing   time.Duration // by how much the average commit exceeds the baseline, over overloadPeriods
	workRate   int64         // of all background work on the disk, averaged like logRate
	logRate    int64         // a moving average over about a second
	open       commits
	quiet      []commits // the last periods without background work

	busyUntil   time.Duration // until then, clients count as committing
	workedUntil time.Duration // until then, background work may delay commits
	decided     time.Duration
	probed      time.Duration // when the baseline was last measured
}

func (f *feedback) shared(p policy) *sharedRate {
	if p.diskless {
		return &f.cpu
	}
	return &f.disk
}

// baseline returns the median of a statistic over the periods without background work.
func (f *feedback) baseline(of func(commits) time.Duration) time.Duration {
	if len(f.quiet) == 0 {
		return unknownBaseline
	}
	return median(f.quiet, of)
}

// slowsProducers reports whether producers write more during the pauses of background work than beside it. Light loads
// are too uneven to tell.
func (f *feedback) slowsProducers() bool {
	return len(f.quiet) > 0 && f.logRate > heavyLoad && f.logRate < median(f.quiet, commits.rate)/20*19
}

func median[T ~int64](periods []commits, of func(commits) T) T {
	all := make([]T, 0, quietPeriods)
	for _, p := range periods {
		all = append(all, of(p))
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// committed records a commit, and reports whether it is time to measure the baseline.
func (f *feedback) committed(now, took time.Duration, bytes int64) (probe bool) {
	p := &f.open
	if p.slowest == 0 || now-took-p.to > sparse {
		*p = commits{from: now - took, backlogged: p.backlogged, work: p.work}
	}
	p.to = now
	p.slowest = max(p.slowest, took, 1)
	p.bytes += bytes
	p.count++
	p.sum += took
	if now-p.from < period {
		return false
	}
	probe = f.decide(*p)
	f.open, f.busyUntil = commits{}, now+idleAfter
	f.disk.binding, f.cpu.binding = false, false
	return probe
}

// decide updates the baseline or the shared rates at the end of a period, and reports whether to measure the baseline.
func (f *feedback) decide(p commits) (probe bool) {
	now, length := p.to, p.to-f.decided
	f.decided = now
	p.length = max(length, time.Millisecond)
	f.logRate = int64(float64(f.logRate+p.bytes) / (1 + length.Seconds()))
	if f.disk.rate == 0 || p.from >= f.busyUntil || now-f.workedUntil > probeEvery {
		f.disk.rate, f.cpu.rate = startRate, startRate
	}
	f.workRate = int64(float64(f.workRate+p.work) / (1 + length.Seconds()))
	every := probeAtLeast
	if p.from >= f.workedUntil {
		if len(f.quiet) == quietPeriods {
			f.quiet = slices.Delete(f.quiet, 0, 1)
		}
		f.quiet, f.probed = append(f.quiet, p), now
	} else {
		excess := p.slowest - slowTimes*f.baseline(commits.max)
		f.disk.adjust(now, length, excess > diskMargin)
		f.cpu.adjust(now, length, excess > cpuMargin)
		usual := f.baseline(commits.mean)
		margin := queueMargin
		if f.slowsProducers() {
			margin = slowedMargin
			// Without slower commits, a lower rate may only mean less load.
			if p.mean()-usual > max(diskMargin, usual/16) {
				f.saturation.hold()
				every = probeEvery
			}
		}
		queued := p.mean()-usual > max(margin, usual/4)
		f.queueing += (p.mean() - usual - f.queueing) / overloadPeriods
		overloaded := queued && f.queueing > max(overloadMargin, usual/2) // one stall keeps the average high for long
		f.saturation.adjust(now, length, f.workRate, queued || p.backlogged)
		f.overload.adjust(now, length, f.workRate, overloaded || p.backlogged)
		if excess > diskMargin || queued {
			every = probeEvery
		}
	}
	if now-f.probed < every {
		return false
	}
	f.probed = now
	return true
}
