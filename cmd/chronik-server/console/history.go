package console

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors/node/health"
)

const (
	// Periods end at multiples of sampleEvery on the wall clock, so those of all nodes line up.
	sampleEvery = 10 * time.Second
)

// reading is a snapshot of a node's counters.
type reading struct {
	at                time.Time
	bytesIn, bytesOut uint64
	produce, fsync    [health.Buckets]uint32
	diskFree          int64 // -1 if unknown
}

// period is a node's activity between two readings. Histograms are sparse lists of (bucket, count) pairs.
type period struct {
	End      int64       `json:"t"` // Unix time
	BytesIn  float64     `json:"i,omitempty"`
	BytesOut float64     `json:"o,omitempty"` // per second, like BytesIn
	Produce  [][2]uint32 `json:"p,omitempty"`
	Fsync    [][2]uint32 `json:"f,omitempty"`
	DiskFree int64       `json:"d"`
}

// history is a node's last hour. It belongs to the inspector.
type history struct {
	last    reading
	periods []period // oldest first
}

func (h *history) since(now reading, end time.Time) period {
	gained := func(now, before [health.Buckets]uint32) (pairs [][2]uint32) {
		for i := range now {
			if now[i] != before[i] {
				pairs = append(pairs, [2]uint32{uint32(i), now[i] - before[i]})
			}
		}
		return pairs
	}
	seconds := max(now.at.Sub(h.last.at), time.Second).Seconds()
	return period{end.Unix(), float64(now.bytesIn-h.last.bytesIn) / seconds,
		float64(now.bytesOut-h.last.bytesOut) / seconds, gained(now.produce, h.last.produce),
		gained(now.fsync, h.last.fsync), now.diskFree}
}

// add ends the current period. It drops periods older than an hour, and those in the future after a backward clock step.
func (h *history) add(now reading) {
	p := h.since(now, now.at.Round(sampleEvery))
	h.periods = slices.DeleteFunc(h.periods, func(old period) bool {
		return old.End >= p.End || old.End <= p.End-int64(time.Hour.Seconds())
	})
	h.last, h.periods = now, append(h.periods, p)
}

// all returns the finished periods and the current one, unless that is still too short to yield a rate.
func (h *history) all(now reading) []period {
	if now.at.Sub(h.last.at) < time.Second {
		return h.periods
	}
	return append(slices.Clip(h.periods), h.since(now, h.last.at.Round(sampleEvery).Add(sampleEvery)))
}

// takeSample is the inspector's timer. After stopSampling it is not set again; the inspector still answers other nodes.
type (
	takeSample   struct{}
	stopSampling struct{}
)

// reading samples the node's counters. It asks no actor and renders no metrics, so its cost does not grow with the partitions.
func (in *inspector) reading() reading {
	n := in.node
	free, err := n.Env.FS.Free(n.DataDir)
	if err != nil {
		free = -1
	}
	return reading{time.Now(), n.Metrics.GetOrCreateCounter("chronik_record_bytes_received_total").Get(),
		n.Metrics.GetOrCreateCounter("chronik_record_bytes_sent_total").Get(), n.Health.Produces.Counts(),
		n.Health.Syncs.Counts(), free}
}

// untilSample returns the time to the end of the period that began with the last reading.
func (h *history) untilSample() time.Duration {
	return h.last.at.Round(sampleEvery).Add(sampleEvery).Sub(h.last.at)
}

// point is one period of the whole cluster. A quantile is nil if nothing was measured.
type point struct {
	TimeMs     int64    `json:"time_ms"`
	BytesIn    int64    `json:"bytes_in_per_second"`
	BytesOut   int64    `json:"bytes_out_per_second"`
	ProduceP50 *float64 `json:"produce_p50"`
	ProduceP99 *float64 `json:"produce_p99"`
	FsyncP50   *float64 `json:"fsync_p50"`
	FsyncP99   *float64 `json:"fsync_p99"`
	// DiskFree is that of the fullest disk.
	DiskFree int64 `json:"disk_free"`
}

type historyView struct {
	Points []point `json:"points"`
	partial
}

// chosenNodes returns the node that the query names, or all that are up.
func (c *call) chosenNodes() ([]int32, error) {
	text := c.query("node")
	if text == "" || text == "all" {
		return c.online(), nil
	}
	id, err := number("node", text, 32)
	return []int32{int32(id)}, err
}

func (c *call) lastHour() (historyView, error) {
	nodes, err := c.chosenNodes()
	if err != nil {
		return historyView{}, err
	}
	var all []period
	found := c.inspect("history", nodes, inspection{History: true})
	for _, f := range found {
		all = append(all, f.History...)
	}
	points := merge(all, time.Now())
	for node, f := range found {
		if len(f.History) > 0 && time.Unix(f.History[0].End, 0).Sub(time.UnixMilli(points[0].TimeMs)) > time.Minute {
			c.noteMissing(fmt.Sprintf("the earlier share of node %d in the charts", node), errors.New("it has started since"))
		}
	}
	return historyView{points, c.partial()}, nil
}

// merge adds up the periods of several nodes.
func merge(periods []period, now time.Time) []point {
	byEnd := map[int64][]period{}
	for _, p := range periods {
		byEnd[p.End] = append(byEnd[p.End], p)
	}
	points := []point{}
	for _, end := range slices.Sorted(maps.Keys(byEnd)) {
		sum := point{TimeMs: min(end*1000, now.UnixMilli()), DiskFree: -1}
		if len(points) > 0 && sum.TimeMs == points[len(points)-1].TimeMs {
			break // a node's clock is ahead
		}
		var produce, fsync distribution
		for _, p := range byEnd[end] {
			sum.BytesIn, sum.BytesOut = sum.BytesIn+int64(p.BytesIn), sum.BytesOut+int64(p.BytesOut)
			produce.add(p.Produce)
			fsync.add(p.Fsync)
			if p.DiskFree >= 0 && (sum.DiskFree < 0 || p.DiskFree < sum.DiskFree) {
				sum.DiskFree = p.DiskFree
			}
		}
		sum.ProduceP50, sum.ProduceP99 = produce.quantile(.5), produce.quantile(.99)
		sum.FsyncP50, sum.FsyncP99 = fsync.quantile(.5), fsync.quantile(.99)
		points = append(points, sum)
	}
	return points
}

// distribution is a sum of histograms.
type distribution struct {
	counts [health.Buckets]float64
	total  float64
}

func (d *distribution) add(pairs [][2]uint32) {
	for _, p := range pairs {
		d.counts[min(p[0], health.Buckets-1)] += float64(p[1])
		d.total += float64(p[1])
	}
}

// quantile returns seconds, interpolated within their bucket.
func (d *distribution) quantile(q float64) *float64 {
	rank := q * d.total
	for i, n := range d.counts {
		if n > 0 && rank <= n {
			low, high := health.BucketStart(i), health.BucketStart(i+1)
			return new(float64((low + time.Duration(float64(high-low)*rank/n)).Microseconds()) / 1e6)
		}
		rank -= n
	}
	return nil
}
