package main

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"golang.org/x/term"
)

// result has the measurements of a run. A latency counts from the time when a send was due (open loop) or
// made (closed loop) to its response.
type result struct {
	Batches       int64   `json:"batches,omitempty"`
	BatchesPerSec float64 `json:"batches_per_s,omitempty"`
	RecordsPerSec float64 `json:"records_per_s,omitempty"`
	MBPerSec      float64 `json:"mb_per_s"`
	TotalBytes    int64   `json:"total_bytes"` // acknowledged or received, also outside the measured time
	P50           float64 `json:"p50_ms"`
	P99           float64 `json:"p99_ms"`
	P999          float64 `json:"p999_ms"`
	Max           float64 `json:"max_ms"`
	Late          int64   `json:"late_sends,omitempty"` // sends that were due but never acknowledged
	CPUPerGB      float64 `json:"cpu_s_per_gb,omitempty"`
	PeakRSS       int64   `json:"peak_rss_bytes,omitempty"`
	Verified      int64   `json:"verified_records,omitempty"`
	JoinSeconds   float64 `json:"join_s,omitempty"` // until all members had partitions
	ProducedMB    float64 `json:"produced_mb_per_s,omitempty"`

	CPUPerRecord   float64 `json:"cpu_us_per_record,omitempty"`
	ConsumedPerSec float64 `json:"consumed_records_per_s,omitempty"` // by all consumers of the client mode

	// Refused has the number of batches that had to be sent again in the measured time because a leader moved
	// or ended, by the first reason; when consuming, the number of failed fetches.
	Refused map[string]int64 `json:"refused,omitempty"`

	curve   []float64 // ms at each of percentiles
	seconds []second
}

// Refusals returns the sum of Refused.
func (r result) Refusals() (n int64) {
	for _, k := range r.Refused {
		n += k
	}
	return n
}

var percentiles = []float64{50, 75, 90, 95, 99, 99.5, 99.9, 99.95, 99.99}

// second has the figures of one second of the measured time.
type second struct {
	bytes, count int64
	max          int64 // µs
}

// meter collects the measurements of a run. Each worker has its own lane, so that none waits for another's
// lock.
type meter struct {
	o           options
	from, until time.Time
	lanes       []*lane
	mu          sync.Mutex
	bytes       atomic.Int64 // since the start, for the progress line
	worst       atomic.Int64 // µs, since the last progress line
	refused     atomic.Int64 // since the start, for the progress line
	cpu0        atomic.Uint64
	cpuAt       *time.Timer
}

type lane struct {
	m              *meter
	mu             sync.Mutex // a worker has several readers while a leader moves
	h              *hdrhistogram.Histogram
	batches        int64 // 0 if they are not known
	records, bytes int64
	late           int64
	last           time.Time // of the last response in the measured time
	seconds        []second
	refused        map[string]int64
}

func newMeter(o options) *meter { return &meter{o: o} }

// begin starts the clock. The workers run from now on; measuring starts after the warm-up.
func (m *meter) begin() {
	m.from = time.Now().Add(m.o.warmUp)
	m.until = m.from.Add(m.o.duration)
	m.cpuAt = time.AfterFunc(m.o.warmUp, func() {
		used, _, _ := cpuSeconds(m.o.pids)
		m.cpu0.Store(uint64(used * 1000))
	})
}

func (m *meter) lane() *lane {
	l := &lane{m: m, h: hdrhistogram.New(1, 120_000_000, 3), seconds: make([]second, int(m.o.duration/time.Second)+1), refused: map[string]int64{}}
	m.mu.Lock()
	m.lanes = append(m.lanes, l)
	m.mu.Unlock()
	return l
}

// record counts a response that came now to a send that was due or made at a time. Throughput counts the
// responses that come within the measured time. Latency does so in closed loop; in open loop it counts the
// sends that were due within the measured time, as the slowest would be missing otherwise.
func (l *lane) record(at, now time.Time, batches, records, bytes int) {
	m := l.m
	m.bytes.Add(int64(bytes))
	micros := max(1, now.Sub(at).Microseconds())
	for w := m.worst.Load(); micros > w && !m.worst.CompareAndSwap(w, micros); w = m.worst.Load() {
	}
	came := !now.Before(m.from) && now.Before(m.until)
	l.mu.Lock()
	defer l.mu.Unlock()
	if came {
		l.last = now
		l.batches += int64(batches)
		l.records += int64(records)
		l.bytes += int64(bytes)
		s := &l.seconds[int(now.Sub(m.from)/time.Second)]
		s.bytes += int64(bytes)
		s.count++
		s.max = max(s.max, micros)
	}
	if m.o.rate > 0 {
		came = !at.Before(m.from) && at.Before(m.until)
	}
	if came {
		_ = l.h.RecordValue(min(micros, l.h.HighestTrackableValue()))
	}
}

// refuse counts a batch that has to be sent again. Refusals during the warm-up do not count, since leaders
// may just have been elected.
func (l *lane) refuse(why string) {
	l.m.refused.Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	if !time.Now().Before(l.m.from) {
		l.refused[why]++
	}
}

// missed counts a send that was due but never acknowledged. Its latency is at least the time that it has
// waited.
func (l *lane) missed(at, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !at.Before(l.m.from) && at.Before(l.m.until) {
		l.late++
		_ = l.h.RecordValue(min(max(1, now.Sub(at).Microseconds()), l.h.HighestTrackableValue()))
	}
}

// result returns the sum of all lanes. All workers must have ended.
func (m *meter) result() result {
	m.cpuAt.Stop()
	used, rss, gone := cpuSeconds(m.o.pids)
	all := hdrhistogram.New(1, 120_000_000, 3)
	var records, bytes int64
	measured := m.measuredTime()
	r := result{PeakRSS: rss, TotalBytes: m.bytes.Load(), seconds: make([]second, int(measured/time.Second))}
	for _, l := range m.lanes {
		all.Merge(l.h)
		r.Batches += l.batches
		r.Late += l.late
		records += l.records
		bytes += l.bytes
		for why, n := range l.refused {
			if r.Refused == nil {
				r.Refused = map[string]int64{}
			}
			r.Refused[why] += n
		}
		for i := range r.seconds {
			r.seconds[i].bytes += l.seconds[i].bytes
			r.seconds[i].count += l.seconds[i].count
			r.seconds[i].max = max(r.seconds[i].max, l.seconds[i].max)
		}
	}
	took := measured.Seconds()
	ms := func(q float64) float64 { return float64(all.ValueAtQuantile(q)) / 1000 }
	r.BatchesPerSec, r.RecordsPerSec, r.MBPerSec = float64(r.Batches)/took, float64(records)/took, float64(bytes)/took/1e6
	r.P50, r.P99, r.P999, r.Max = ms(50), ms(99), ms(99.9), float64(all.Max())/1000
	for _, q := range percentiles {
		r.curve = append(r.curve, ms(q))
	}
	if len(m.o.pids) > 0 && gone == 0 && records > 0 { // the CPU time of a process that has ended is not known
		used -= float64(m.cpu0.Load()) / 1000
		r.CPUPerRecord = used * 1e6 / float64(records)
		if bytes > 0 {
			r.CPUPerGB = used / (float64(bytes) / 1e9)
		}
	}
	return r
}

// measuredTime returns the duration, or for a fixed amount the time until the last response.
func (m *meter) measuredTime() time.Duration {
	var took time.Duration
	for _, l := range m.lanes {
		took = max(took, l.last.Sub(m.from))
	}
	if !m.o.fixedAmount() || took == 0 {
		return m.o.duration
	}
	return took
}

// progress prints a line every second if stderr is a terminal, until the returned function is called.
func (m *meter) progress(what string) (stop func()) {
	if !term.IsTerminal(int(os.Stderr.Fd())) {
		return func() {}
	}
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		began, before := time.Now(), int64(0)
		for tick := time.NewTicker(time.Second); ; {
			select {
			case <-done:
				tick.Stop()
				fmt.Fprint(os.Stderr, "\r\033[K")
				return
			case <-tick.C:
			}
			bytes := m.bytes.Load()
			fmt.Fprintf(os.Stderr, "\r\033[K%s: %3.0f of %.0f s, %.1f MB/s, slowest of the last second %.1f ms, %d refused so far", what, time.Since(began).Seconds(),
				(m.o.warmUp + m.o.duration).Seconds(), float64(bytes-before)/1e6, float64(m.worst.Swap(0))/1000, m.refused.Load())
			before = bytes
		}
	}()
	return func() { close(done); <-ended }
}
