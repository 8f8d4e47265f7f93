package background

import (
	"testing"
	"time"

	"chronik/protocol/config"
)

const ms = time.Millisecond

// machine commits every 10 ms, and takes longer the more background work it has lately done.
type machine struct {
	Scheduler
	t             *testing.T
	in            Conditions
	now           time.Duration
	alone, perMiB time.Duration // a commit, and its delay for each MiB/s of background work
	jitter        time.Duration // the delay of a commit beside any background work
	every         time.Duration
	logged        int64 // bytes per commit
	requests      int   // per piece
	recent        [50]int
}

func newMachine(t *testing.T, perMiB time.Duration) *machine {
	cfg := *config.Default()
	m := &machine{t: t, in: Conditions{Config: &cfg}, alone: 4 * ms, perMiB: perMiB, every: 10 * ms}
	m.run()
	return m
}

// run returns the MiB/s of each class over a minute. None can do more than 500.
func (m *machine) run(work ...Class) (rates [classes]float64) {
	var due [classes]time.Duration
	for end := m.now + time.Minute; m.now < end; m.now += ms {
		slot := &m.recent[int(m.now/ms)%len(m.recent)]
		*slot = 0
		for _, c := range work {
			if n := m.Piece(c); m.now >= due[c] {
				due[c] = m.now + m.Charge(m.now, c, n, m.requests, m.in)
				rates[c] += float64(n) / (60 << 20)
				*slot += n
			}
		}
		if m.now%m.every == 0 {
			load := 0
			for _, n := range m.recent {
				load += 20 * n
			}
			took := m.alone + min(time.Duration(load>>20)*m.perMiB, 80*ms)
			if load > 0 {
				took += m.jitter
			}
			m.Committed(m.now, took, m.logged)
		}
	}
	return rates
}

func (m *machine) expect(what string, low, high float64, work ...Class) {
	m.t.Helper()
	if got := m.run(work...)[work[0]]; got < low || got > high {
		m.t.Errorf("%s: %.1f MiB/s, want %v to %v", what, got, low, high)
	}
}

func TestRateFollowsCommits(t *testing.T) {
	m := newMachine(t, 250*time.Microsecond)
	m.expect("20 MiB/s are bearable", 8, 21, Reclaim)
	m.expect("two classes share them", 4, 11, Reclaim, Compaction)
	m.perMiB = 0
	m.expect("a faster disk", 450, 501, CopyIn)
	m.expect("uploads without a backlog", 60, 65, Upload)
	m.expect("no ceiling", 450, 501, ColdRead)
	m.alone = 40 * ms
	m.run(CopyIn)
	m.expect("commits are slow for another reason", 450, 501, CopyIn)
}

func TestDisklessWorkYieldsOnlyToLongDelays(t *testing.T) {
	m := newMachine(t, 0)
	m.jitter = 7 * ms
	m.expect("compaction beside a slow disk", 3.5, 5, Compaction)
	m.expect("downloads beside a slow disk", 400, 501, RemoteRead)
	m.jitter, m.perMiB = 0, 40*time.Microsecond
	m.expect("the CPUs bear 225 MiB/s", 110, 226, RemoteRead)
}

func TestNothingStarves(t *testing.T) {
	m := newMachine(t, 0)
	m.jitter = 10 * ms
	m.expect("a copy", 28, 33, CopyIn)
	m.expect("compaction", 3.5, 5, Compaction)
	m.expect("scrubbing", 3.5, 5, Scrub)
	m.expect("a replay", 28, 33, ColdRead)
	m.expect("compaction beside a replay", 28, 33, Compaction, ColdRead)
	m.expect("downloads of tiered data", 56, 65, RemoteRead)
	m.expect("responses with tiered data", 250, 289, RemoteSend)
	m.expect("compaction beside those", 3.5, 5, Compaction, RemoteRead, RemoteSend)
	m.in.Config.CleanerRate = 160 << 20
	m.expect("compaction with a high limit", 8.5, 11, Compaction)
	m.logged = 40 << 20 / 100
	for _, c := range []Class{Upload, Backup, Restore, Send, ReadBack, Download, ColdRead} {
		m.expect("keeping up with producers", 40, 450, c)
	}
	m.in.UploadLag = 6000 << 20
	m.expect("uploads that lag", 170, 201, Upload)
	m.in.UploadLag, m.logged = 0, 200<<20/100
	m.expect("uploads beside fast producers", 210, 260, Upload)
}

func TestCompactionYieldsToCopiesWithoutClients(t *testing.T) {
	m := newMachine(t, 0)
	m.every = time.Hour
	m.expect("beside copies from peers", 3.5, 15, Compaction, CopyIn)
	m.expect("beside copies for peers", 3.5, 5, Compaction, CopyOut)
	m.expect("after them", 450, 501, Compaction)
	m.Need(Compaction, 25<<20)
	m.expect("it still meets its need", 21, 27, Compaction, CopyIn)
}

func TestFloorsYieldOnASaturatedDisk(t *testing.T) {
	for _, c := range []Class{CopyIn, Repair, Upload, Backup, Restore, ColdRead} {
		m := newMachine(t, queueMargin/20)
		m.in.UploadLag = 1 << 40
		least := 4.0
		if c == ColdRead {
			least = 50.0 / 8
		}
		m.expect("the disk has 20 MiB/s to spare", 12, 22, c)
		m.perMiB, m.logged = time.Second, 50<<20/100
		m.Need(c, 1<<30)
		m.run(c)
		if c != CopyIn { // see TestCopiesOutlastAnOverload
			m.expect("it has nothing to spare", least*0.85, least*1.25, c)
		}
		m.perMiB = 0
		m.expect("it has recovered", 400, 501, c)
		m.in.Backlogged = true
		m.run(c)
		m.expect("producers wait for the segment writer", least*0.85, least*1.25, c)
	}
}

// A rebuild at the minimum rate would never end.
func TestWorkKeepsUpOnASaturatedDisk(t *testing.T) {
	for _, c := range []Class{CopyIn, CopyOut, Compaction, Upload, Table, Backup} {
		m := newMachine(t, 0)
		m.jitter, m.logged = (queueMargin+overloadMargin)/2, 20<<20/100
		m.requests = 64
		m.Need(Compaction, 25<<20)
		m.expect("beside producers of 20 MiB/s", 21, 26, c)
		if c == Backup {
			m.requests = 0
			m.expect("beside a rebuild", 3.5, 5, c, CopyOut)
		}
	}
}

func TestCopiesOutlastAnOverload(t *testing.T) {
	for _, c := range []Class{CopyIn, CopyOut} {
		m := newMachine(t, 0)
		m.jitter, m.logged = 2*overloadMargin, 20<<20/100
		m.requests = 64
		m.run(c)
		m.expect("beside producers of 20 MiB/s", 10, 14, c)
	}
}

func TestSmallDelaysSaturateOnlyIfProducersLose(t *testing.T) {
	for logged, want := range map[int64]bool{1 << 20: false, 900 << 10: true} {
		m := newMachine(t, 0)
		m.every, m.logged = 33*ms, 1<<20
		m.run()
		for end := m.now + 3*time.Second; m.now < end; m.now += m.every {
			m.Charge(m.now, Backup, MinPiece, 0, m.in)
			m.Committed(m.now, m.alone+2*slowedMargin, logged)
		}
		if got := m.Saturated(m.now); got != want {
			t.Errorf("%d bytes per commit: saturated is %v", logged, got)
		}
	}
}

func TestRequestsCountAgainstTheShare(t *testing.T) {
	m := newMachine(t, time.Second)
	m.requests = 4 * MinPiece / RequestBytes
	m.expect("small requests", 0.8, 1.3, CopyOut)
}

func TestSettingsAreCeilings(t *testing.T) {
	for _, every := range []time.Duration{10 * ms, time.Hour} {
		m := newMachine(t, 0)
		m.every, m.in.UploadLag = every, 1<<40
		m.expect("compaction by default", 450, 501, Compaction)
		m.expect("scrubbing by default", 7.5, 8.3, Scrub)
		m.Need(Scrub, 100<<20)
		m.expect("scrubbing much data", 95, 101, Scrub)
		m.expect("scrubbing beside a rebuild", 5.5, 6.5, Scrub, CopyOut)
		cfg := m.in.Config
		cfg.CleanerRate = 1 << 20
		cfg.ScrubRate, cfg.ScrubRateSet = 1<<20, true
		cfg.CopyRate = 1 << 20
		m.requests = 8 // a setting counts only bytes
		cfg.Tiering.CopyRate = 1 << 20
		for _, c := range []Class{Compaction, Scrub, Upload, CopyIn, CopyOut} {
			m.expect("a limit below the floor", 0.9, 1.2, c, ColdRead)
		}
	}
}

func TestSparseAndStalledCommits(t *testing.T) {
	m := newMachine(t, time.Second)
	m.every = time.Second
	m.expect("beside occasional commits", 480, 501, ColdRead)
	m.every, m.in.Rounds = time.Hour, 1
	m.run(CopyIn) // until the stall is noticed
	m.expect("beside a commit that does not end", 3.5, 5, CopyIn)
}

func TestFetchPauseIsBounded(t *testing.T) {
	m := newMachine(t, 0)
	if got := m.Charge(m.now, ColdRead, 1<<30, 0, m.in); got != maxFetchPause {
		t.Errorf("the pause is %v", got)
	}
}

func TestRateFallsSoonAfterLargePieces(t *testing.T) {
	m := newMachine(t, 0)
	run := func(length, commit time.Duration) {
		for end := m.now + length; m.now < end; m.now += m.every {
			m.Charge(m.now, RemoteRead, 2*Burst, 0, m.in)
			m.Committed(m.now, commit, 0)
		}
	}
	run(time.Minute, m.alone)
	run(3*time.Second, 10*m.alone)
	if m.feedback.cpu.rate > bulkRate {
		t.Errorf("the rate is still %d MiB/s", m.feedback.cpu.rate>>20)
	}
}

func TestThrottle(t *testing.T) {
	var throttle Throttle
	for _, step := range []struct {
		now  time.Duration
		n    int
		rate int64
		want time.Duration
	}{
		{0, Burst, 1000, 0}, {0, 2000, 1000, 2 * time.Second}, {time.Second, 0, 100, 10 * time.Second},
		{time.Second, 0, 0, 24 * time.Hour}, {time.Second, 0, unlimited, 0}, {time.Hour, Burst + 10, 10, time.Second},
	} {
		if got := throttle.Charge(step.now, step.n, step.rate); got != step.want {
			t.Errorf("%+v: the pause is %v", step, got)
		}
	}
}

func TestLimitDoesNotRiseWhileProducersAreSlowed(t *testing.T) {
	for delay, rises := range map[time.Duration]bool{0: true, slowedMargin / 2: false} {
		m := newMachine(t, 0)
		m.logged = 50 << 20 / 100
		m.run()
		limit := &m.feedback.saturation
		limit.rate, limit.until = minRate, m.now+limitFor
		m.feedback.logRate, m.feedback.open = 40<<20, commits{}
		for end := m.now + time.Second; m.now < end; m.now += m.every {
			m.Charge(m.now, Repair, MinPiece, 0, m.in)
			m.Committed(m.now, m.alone+delay, 40<<20/100)
		}
		if (limit.rate > minRate) != rises {
			t.Errorf("commits take %v longer, and the limit is %d", delay, limit.rate)
		}
	}
}
