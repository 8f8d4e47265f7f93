package api

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// modelProducer writes to one partition as Java does. Its store takes an object every 250 ms, and needs 280 ms for it.
type modelProducer struct {
	inFlight, batchBytes int
	roundTrip            time.Duration
	transactional        bool
	// input returns the bytes per second that the application offers.
	input func(now time.Duration) int
}

type modelRecord struct {
	at   time.Duration
	size int
}

type modelRequest struct{ oldest, committed time.Duration }

type modelResult struct {
	longestWait time.Duration // of a record
	direct      float64       // share of the bytes, including those that were recalled
	backlog     int           // bytes at the end
}

const modelRun = 20 * time.Minute

func (m modelProducer) run(seed uint64) (result modelResult) {
	const step, tick, gather, storeTime, buffer = 5 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 280 * time.Millisecond, 32 << 20
	random := rand.New(rand.NewPCG(seed, 0))
	start := time.Unix(random.Int64N(1e9), random.Int64N(1e9))
	var trial backlogTrial
	var queue []modelRecord
	var requests []modelRequest
	var sizes []int // of requests
	var fastUntil time.Duration
	var fast bool
	var sent, direct int
	for now := time.Duration(0); now < modelRun; now += step {
		if size := int(2 * random.Float64() * float64(m.input(now)) * step.Seconds()); size > 0 && result.backlog < buffer {
			queue = append(queue, modelRecord{now, size})
			result.backlog += size
		}
		if now%tick == 0 {
			fast = now < fastUntil
		}
		for i := range requests {
			if fast && requests[i].committed > now {
				requests[i].committed = now
				direct += sizes[i]
			}
		}
		for len(requests) > 0 && now >= requests[0].committed+m.roundTrip {
			result.longestWait = max(result.longestWait, now-requests[0].oldest)
			requests, sizes = requests[1:], sizes[1:]
		}
		for len(queue) > 0 && len(requests) < m.inFlight {
			oldest, size := queue[0].at, 0
			for len(queue) > 0 && size < m.batchBytes {
				part := min(queue[0].size, m.batchBytes-size)
				size += part
				if queue[0].size -= part; queue[0].size == 0 {
					queue = queue[1:]
				}
			}
			result.backlog -= size
			sent += size
			d := trial.observe(producedBatch{at: now, wall: start.Add(now), size: size, first: true, transactional: m.transactional})
			fastUntil = max(fastUntil, now+d)
			requests, sizes = append(requests, modelRequest{oldest, now.Truncate(gather) + gather + storeTime}), append(sizes, size)
		}
	}
	if len(queue) > 0 {
		result.longestWait = max(result.longestWait, modelRun-queue[0].at)
	}
	result.direct = float64(direct) / float64(sent)
	return result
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

func TestTrialsEndBacklogs(t *testing.T) {
	const java = 16 << 10
	for name, c := range map[string]struct {
		producer modelProducer
		within   time.Duration
	}{
		"a burst":                  {modelProducer{inFlight: 5, batchBytes: java, input: burstInput(0)}, 52 * time.Second},
		"a burst near the ceiling": {modelProducer{inFlight: 5, batchBytes: java, input: burstInput(120e3)}, 52 * time.Second},
		"a distant producer":       {modelProducer{inFlight: 5, batchBytes: java, roundTrip: 80 * time.Millisecond, input: burstInput(50e3)}, 75 * time.Second},
		"one request in flight":    {modelProducer{inFlight: 1, batchBytes: java, input: burstInput(10e3)}, 60 * time.Second},
		"a little too much":        {modelProducer{inFlight: 5, batchBytes: java, input: steadyInput(200e3)}, 20 * time.Second},
		"far too much":             {modelProducer{inFlight: 5, batchBytes: java, input: steadyInput(5e6)}, 52 * time.Second},
		"a first transaction":      {modelProducer{inFlight: 5, batchBytes: java, transactional: true, input: burstInput(0)}, 8 * time.Second},
		"a larger transaction":     {modelProducer{inFlight: 5, batchBytes: java, transactional: true, input: burstInput(60e3)}, 9 * time.Second},
	} {
		for seed := range uint64(8) {
			if got := c.producer.run(seed); got.longestWait > c.within || got.backlog > 2e7 {
				t.Errorf("%s, seed %d: %+v", name, seed, got)
			}
		}
	}
}

func TestTrialsCostLittleWithoutABacklog(t *testing.T) {
	for _, c := range []struct {
		producer modelProducer
		rate     int
		direct   float64
	}{
		{modelProducer{inFlight: 5, batchBytes: 16 << 10}, 4e3, 0},
		{modelProducer{inFlight: 5, batchBytes: 16 << 10}, 20e3, 0.05},
		{modelProducer{inFlight: 5, batchBytes: 16 << 10}, 100e3, 0.05},
		{modelProducer{inFlight: 5, batchBytes: 16 << 10, transactional: true}, 100e3, 0.05},
		{modelProducer{inFlight: 1, batchBytes: 16 << 10}, 15e3, 0.05},
		{modelProducer{inFlight: 5, batchBytes: 256 << 10}, 1e6, 0},
		{modelProducer{inFlight: 5, batchBytes: 256 << 10}, 1e8, 0}, // a backlog, which drains in time
	} {
		name := fmt.Sprintf("%+v", c)
		c.producer.input = steadyInput(c.rate)
		for seed := range uint64(4) {
			if got := c.producer.run(seed); got.direct > c.direct || got.longestWait > 15*time.Second {
				t.Errorf("%s, seed %d: %+v", name, seed, got)
			}
		}
	}
}

// TestTrialEnds: its reference rate may have been too low.
func TestTrialEnds(t *testing.T) {
	trial := backlogTrial{rate: minBacklogRate, until: trialStep}
	now := time.Duration(0)
	for trial.observe(producedBatch{at: now, size: 1 << 20, first: true}) > 0 && now < time.Hour {
		now += 10 * time.Millisecond
	}
	if now != maxTrial {
		t.Errorf("the trial ended after %v", now)
	}
}
