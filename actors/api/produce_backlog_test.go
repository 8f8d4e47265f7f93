package api

import (
	"math/rand/v2"
	"testing"
	"time"
)

// modelProducer writes to one partition as Java does. Its store takes an object every 250 ms, and needs 280 ms for it.
type modelProducer struct {
	inFlight, batchBytes int
	roundTrip            time.Duration
	// A transactional producer takes its input for 100 ms, and commits when all of it is acknowledged, as Kafka Streams does.
	transactional bool
	// storeFrom ends an outage of the store.
	storeFrom time.Duration
	// input returns the bytes per second that the application offers.
	input func(now time.Duration) int
}

type modelRecord struct {
	at   time.Duration
	size int
}

type modelRequest struct {
	oldest, committed time.Duration
	size              int
}

type modelResult struct {
	longestWait time.Duration // of a record in the producer's buffer
	direct      float64       // share of the bytes, including those that were recalled
	backlog     int           // bytes at the end
}

const (
	modelRun, modelStep = 20 * time.Minute, 5 * time.Millisecond
	modelBuffer         = 32 << 20
)

// modelBuffered is a producer's buffer.
type modelBuffered struct {
	records []modelRecord
	bytes   int
}

func (q *modelBuffered) take(limit int) (r modelRequest) {
	r.oldest = q.records[0].at
	for len(q.records) > 0 && r.size < limit {
		part := min(q.records[0].size, limit-r.size)
		r.size += part
		q.records[0].size -= part
		if q.records[0].size == 0 {
			q.records = q.records[1:]
		}
	}
	q.bytes -= r.size
	return r
}

func (m modelProducer) run(seed uint64) (result modelResult) {
	const tick, gather, storeTime = 100 * time.Millisecond, 250 * time.Millisecond, 280 * time.Millisecond
	random := rand.New(rand.NewPCG(seed, 0))
	start := time.Unix(random.Int64N(1e9), random.Int64N(1e9))
	var trial backlogTrial
	var buffer modelBuffered
	var requests []modelRequest
	var fastUntil, transactionFrom time.Duration
	var fast bool
	var offered, sent, direct int
	for now := time.Duration(0); now < modelRun; now += modelStep {
		offered += int(2 * random.Float64() * float64(m.input(now)) * modelStep.Seconds())
		if buffer.bytes == 0 && len(requests) == 0 {
			transactionFrom = now
		}
		committing := m.transactional && now-transactionFrom > tick
		if size := min(offered, modelBuffer-buffer.bytes); size > 0 && !committing {
			buffer.records = append(buffer.records, modelRecord{now, size})
			buffer.bytes += size
			offered -= size
		}
		if now%tick == 0 {
			fast = now < fastUntil || now < m.storeFrom
		}
		for i := range requests {
			if fast && requests[i].committed > now {
				requests[i].committed = now
				direct += requests[i].size
			}
		}
		for len(requests) > 0 && now >= requests[0].committed+m.roundTrip {
			result.longestWait = max(result.longestWait, now-requests[0].oldest)
			requests = requests[1:]
		}
		for buffer.bytes > 0 && len(requests) < m.inFlight {
			r := buffer.take(m.batchBytes)
			b := producedBatch{at: now, wall: start.Add(now), size: r.size, first: true}
			if m.transactional {
				b.transactionAge = now - transactionFrom
			}
			fastUntil = max(fastUntil, now+trial.observe(b))
			r.committed = now.Truncate(gather) + gather + storeTime
			requests = append(requests, r)
			sent += r.size
		}
	}
	if buffer.bytes > 0 {
		result.longestWait = max(result.longestWait, modelRun-buffer.records[0].at)
	}
	result.direct, result.backlog = float64(direct)/float64(sent), offered+buffer.bytes
	return result
}

// varyingInput draws a rate up to a limit every five seconds.
func varyingInput(limit int) func(time.Duration) int {
	return func(now time.Duration) int {
		return limit/10 + rand.New(rand.NewPCG(uint64(now/(5*time.Second)), 0)).IntN(limit*9/10)
	}
}

func steadyInput(rate int) func(time.Duration) int { return func(time.Duration) int { return rate } }

// burstInput offers 20 MB within a second, after five minutes at a steady rate.
func burstInput(rate int) func(time.Duration) int {
	return func(now time.Duration) int {
		if now >= 5*time.Minute && now < 5*time.Minute+time.Second {
			return 20e6
		}
		return rate
	}
}

// twoBursts offers 20 MB at once, and again after five minutes.
func twoBursts(now time.Duration) int {
	if now < time.Second {
		return 20e6
	}
	return burstInput(0)(now)
}

func TestTrialsEndBacklogs(t *testing.T) {
	const java = 16 << 10
	for name, c := range map[string]struct {
		producer modelProducer
		within   time.Duration
	}{
		"a burst":                  {modelProducer{inFlight: 5, batchBytes: java, input: burstInput(0)}, 8 * time.Second},
		"a burst near the ceiling": {modelProducer{inFlight: 5, batchBytes: java, input: burstInput(120e3)}, 57 * time.Second},
		"a distant producer":       {modelProducer{inFlight: 5, batchBytes: java, roundTrip: 80 * time.Millisecond, input: burstInput(50e3)}, 35 * time.Second},
		"one request in flight":    {modelProducer{inFlight: 1, batchBytes: java, input: burstInput(10e3)}, 20 * time.Second},
		"a little too much":        {modelProducer{inFlight: 5, batchBytes: java, input: steadyInput(200e3)}, 20 * time.Second},
		"far too much":             {modelProducer{inFlight: 5, batchBytes: java, input: steadyInput(5e6)}, 8 * time.Second},
		"large batches":            {modelProducer{inFlight: 5, batchBytes: 128 << 10, input: steadyInput(5e6)}, 8 * time.Second},
		"a first transaction":      {modelProducer{inFlight: 5, batchBytes: java, transactional: true, input: burstInput(0)}, 8 * time.Second},
		"a larger transaction":     {modelProducer{inFlight: 5, batchBytes: java, transactional: true, input: burstInput(140e3)}, 9 * time.Second},
		"transactions after an outage": {modelProducer{inFlight: 5, batchBytes: java, transactional: true, storeFrom: 7 * time.Minute,
			roundTrip: 10 * time.Millisecond, input: steadyInput(4.4e6)}, 9 * time.Second},
		"a burst long after an outage": {modelProducer{inFlight: 5, batchBytes: java, storeFrom: time.Minute, roundTrip: 10 * time.Millisecond,
			input: twoBursts}, 15 * time.Second},
		"well compressed batches": {modelProducer{inFlight: 5, batchBytes: 800, input: steadyInput(50e3)}, 57 * time.Second},
	} {
		for seed := range uint64(8) {
			if got := c.producer.run(seed); got.longestWait > c.within || got.backlog > 2e7 {
				t.Errorf("%s, seed %d: %+v", name, seed, got)
			}
		}
	}
}

// TestTrialsCostLittleWithoutABacklog allows more for varying rates, since a rise after a lull gets a trial.
func TestTrialsCostLittleWithoutABacklog(t *testing.T) {
	const java, large = 16 << 10, 256 << 10
	for name, c := range map[string]struct {
		producer modelProducer
		direct   float64
	}{
		"a trickle":             {modelProducer{inFlight: 5, batchBytes: java, input: steadyInput(600)}, 0},
		"steady":                {modelProducer{inFlight: 5, batchBytes: java, input: steadyInput(100e3)}, 0.05},
		"varying":               {modelProducer{inFlight: 5, batchBytes: java, input: varyingInput(120e3)}, 0.11},
		"steady transactions":   {modelProducer{inFlight: 5, batchBytes: java, transactional: true, input: steadyInput(50e3)}, 0.05},
		"varying transactions":  {modelProducer{inFlight: 5, batchBytes: java, transactional: true, input: varyingInput(80e3)}, 0.11},
		"one request in flight": {modelProducer{inFlight: 1, batchBytes: java, input: steadyInput(15e3)}, 0.05},
		"large batches":         {modelProducer{inFlight: 5, batchBytes: large, input: steadyInput(1e6)}, 0.05},
	} {
		for seed := range uint64(4) {
			if got := c.producer.run(seed); got.direct > c.direct || got.longestWait > 15*time.Second {
				t.Errorf("%s, seed %d: %+v", name, seed, got)
			}
		}
	}
}

// TestTrialEnds checks the time limit, which ends a trial whose peak was too low.
func TestTrialEnds(t *testing.T) {
	trial := backlogTrial{peak: minBacklogRate, until: trialStep}
	now := time.Duration(0)
	for trial.observe(producedBatch{at: now, size: 1 << 20, first: true}) > 0 && now < time.Hour {
		now += 10 * time.Millisecond
	}
	if now != firstTrialLimit {
		t.Errorf("the trial ended after %v", now)
	}
}
