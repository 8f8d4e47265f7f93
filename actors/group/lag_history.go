package group

import (
	"math"
	"slices"
	"sort"
	"time"

	"chronik/protocol/kafka"
	"chronik/protocol/lag"
)

// maxLagSamples bounds a partition's history.
const maxLagSamples = 64

// lagHistory remembers when a partition's high watermark was first seen at which offset, in ascending order. It
// gives lag in seconds without reading the log, and without trusting the timestamps of producers.
type lagHistory []lagSample

type lagSample struct {
	end kafka.Offset
	at  time.Duration // monotonic
}

// add records the high watermark. A full history drops the sample that matters least relative to its age, so
// that recent samples stay dense and old ones become sparse.
func (h *lagHistory) add(end kafka.Offset, now time.Duration) {
	s := *h
	if len(s) > 0 && end <= s[len(s)-1].end {
		return
	}
	if len(s) == maxLagSamples {
		drop, least := 1, math.Inf(1)
		for i := 1; i < len(s)-1; i++ {
			if loss := float64(s[i+1].at-s[i-1].at) / float64(now-s[i-1].at+1); loss < least {
				drop, least = i, loss
			}
		}
		s = slices.Delete(s, drop, drop+1)
	}
	*h = append(s, lagSample{end, now})
}

// age returns a lower bound on how long the record at an offset has been readable; 0 if it does not exist yet.
func (h lagHistory) age(offset kafka.Offset, now time.Duration) time.Duration {
	i := sort.Search(len(h), func(i int) bool { return h[i].end > offset })
	if i == len(h) {
		return 0
	}
	return now - h[i].at
}

// rateWindow is the longest period over which a rate is measured.
const rateWindow = 4 * time.Minute

// rateMeter measures how fast a total grows, over the last half to whole of rateWindow, or since its first sample.
type rateMeter struct {
	first, middle, last rateSample
	started             bool
}

type rateSample struct {
	total int64
	at    time.Duration // monotonic
}

func (m *rateMeter) add(total int64, at time.Duration) {
	m.last = rateSample{total, at}
	switch {
	case !m.started:
		m.first, m.middle, m.started = m.last, m.last, true
	case at-m.middle.at >= rateWindow/2:
		m.first, m.middle = m.middle, m.last
	}
}

// rate returns the growth per second, or lag.Unknown before the second sample.
func (m *rateMeter) rate() float64 {
	if m.last.at <= m.first.at {
		return lag.Unknown
	}
	return float64(max(m.last.total-m.first.total, 0)) / (m.last.at - m.first.at).Seconds()
}
