package api

import (
	"time"

	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// lagWindow is the period over which a consumer's progress is compared with the producers'.
	lagWindow = 10 * time.Second
	// lagSamples is how many partitions of a connection are compared in one window.
	lagSamples = 32
)

// lagTrend tracks whether a consumer that reads from segments is catching up. All such consumers share one background rate
// limit. If it also applied to those that are not catching up, they could fall behind until retention deletes their records.
// The exemption ends while the disk is saturated: their reads would then slow the producers.
type lagTrend struct {
	since   time.Duration // monotonic
	samples map[wal.GroupID]lagSample
}

type lagSample struct{ offset, high kafka.Offset }

// gaining reports whether the consumer has lately read at least a quarter more records than were produced.
func (l *lagTrend) gaining(now time.Duration, parts []*fetchPart) bool {
	if now-l.since > lagWindow {
		*l = lagTrend{since: now}
	}
	var read, produced kafka.Offset
	for _, p := range parts {
		first, ok := l.samples[p.part.Group]
		switch {
		case ok && p.want.offset >= first.offset:
			read += p.want.offset - first.offset
			produced += p.reply.HighWatermark - first.high
		case ok || len(l.samples) < lagSamples:
			if l.samples == nil {
				l.samples = map[wal.GroupID]lagSample{}
			}
			l.samples[p.part.Group] = lagSample{p.want.offset, p.reply.HighWatermark}
		}
	}
	return read >= produced+produced/4
}
