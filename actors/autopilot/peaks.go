package autopilot

import (
	"maps"
	"time"

	"chronik/actors/cluster"
	"chronik/wal"
)

const (
	// peakPeriod is the minimum time for which a peak size is remembered. A day covers the usual cycles of load.
	peakPeriod = 24 * time.Hour
	// maxRegrowth is for how many more periods a peak is kept while the partition grows back: the default segment.ms.
	maxRegrowth = 7
)

// peaks tracks the largest recent size of each partition. Retention and compaction make sizes rise and fall in cycles, so
// a plan that evens out the present ones is outdated before its copies are done.
type peaks struct {
	of    map[wal.GroupID]peak
	began time.Duration // start of the current period
}

type peak struct {
	recent, earlier int64 // the largest size in this period, and the peak carried over from earlier ones
	first           int64 // the size when the period began
	regrowth        int
}

func (p *peaks) size(g wal.GroupID) int64 { return max(p.of[g].recent, p.of[g].earlier) }

func (p *peaks) note(g wal.GroupID, bytes int64) {
	if x := p.of[g]; bytes > x.recent {
		x.recent = bytes
		p.of[g] = x
	}
}

// age forgets deleted partitions, and begins the next period if that is due. It reports whether it did the latter.
func (p *peaks) age(im *cluster.Image, now time.Duration, present func(*cluster.Partition) (load, bool)) bool {
	due := now-p.began >= peakPeriod
	if due || len(p.of) > len(im.ByGroup) {
		maps.DeleteFunc(p.of, func(g wal.GroupID, _ peak) bool { return im.ByGroup[g].Partition == nil })
	}
	if !due {
		return false
	}
	p.began = now
	for g, x := range p.of {
		if l, measured := present(im.ByGroup[g].Partition); measured {
			p.of[g] = x.next(l.bytes)
		}
	}
	return true
}

// next returns the peak for a period that begins with a size.
func (x peak) next(size int64) peak {
	growsBack := x.first < size && size == x.recent && size < x.earlier
	if growsBack && x.regrowth < maxRegrowth {
		return peak{recent: size, earlier: x.earlier, first: size, regrowth: x.regrowth + 1}
	}
	return peak{recent: size, earlier: x.recent, first: size}
}
