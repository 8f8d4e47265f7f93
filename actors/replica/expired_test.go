package replica

import (
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/lag"
	"chronik/wal/segment"
)

func TestOnlyRetentionExpiresOffsets(t *testing.T) {
	for name, c := range map[string]struct {
		level            cluster.FeatureLevel
		trimmed, markers int64
		emptied          int // segments
		want             lag.Retention
	}{
		"all":           {level: cluster.Level8, want: lag.Retention{To: 3}},
		"trimmed":       {level: cluster.Level8, trimmed: 2, want: lag.Retention{From: 2, To: 3}},
		"compacted":     {level: cluster.Level8, emptied: 1, want: lag.Retention{From: 1, To: 3}},
		"all compacted": {level: cluster.Level8, emptied: 3},
		"a last marker": {level: cluster.Level8, markers: 1, want: lag.Retention{To: 2}},
		"level 7":       {level: cluster.Level7},
	} {
		s := newScene(t)
		im := *s.Node.View.Image()
		im.Levels = map[string]int16{cluster.ChronikVersion: int16(c.level)}
		s.Node.View.Publish(&im)
		var segments []segment.SegmentInfo
		for i := range int64(3) {
			s.write(1)
			segments = append(segments, segment.SegmentInfo{Base: i, NextOffset: i + 1, Bytes: 100, Sealed: true, MaxTimestamp: s.Now().UnixMilli()})
		}
		for i := range c.emptied {
			segments[i].Bytes = 0
		}
		s.commit()
		s.flushTo(segments...)
		s.pass(time.Minute)
		end := s.v.log.end
		end.Markers = c.markers
		end.applyCommand(command{Kind: cmdAdvanceLogStart, Offset: kafka.Offset(c.trimmed)})
		for start := kafka.Offset(1); start <= 3; start++ { // the runs of several sweeps join
			end.applyCommand(expiryCommand(s.v, start, 1))
		}
		s.v.log.start = 3
		got := describeRetention(s.v)
		if got.From != c.want.From || got.To != c.want.To {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestNearRetention(t *testing.T) {
	s := newScene(t)
	var segments []segment.SegmentInfo
	for i := range int64(3) {
		s.write(1)
		segments = append(segments, segment.SegmentInfo{Base: i, NextOffset: i + 1, Bytes: 100, Sealed: i < 2, MaxTimestamp: s.Now().UnixMilli()})
		s.pass(10 * time.Second)
	}
	s.commit()
	s.flushTo(segments...)
	for _, c := range []struct{ ms, bytes, want int64 }{{-1, -1, 0}, {40_000, -1, 0}, {35_000, -1, 1}, {11_000, -1, 3}, {-1, 300, 0}, {-1, 240, 1}} {
		s.v.cfg.RetentionMs, s.v.cfg.RetentionBytes = c.ms, c.bytes
		if got := describeRetention(s.v).ExpiringTo; got != c.want {
			t.Errorf("%+v: due to %d", c, got)
		}
	}
}

// TestMarkersFollowFromTheLog: a replica of an earlier release does not count markers, so none may until the log says so.
func TestMarkersFollowFromTheLog(t *testing.T) {
	for level, want := range map[cluster.FeatureLevel]int64{cluster.Level7: 0, cluster.Level8: 2} {
		s := newScene(t)
		im := *s.Node.View.Image()
		im.Levels = map[string]int16{cluster.ChronikVersion: int16(level)}
		s.Node.View.Publish(&im)
		end := s.v.log.end
		for range 2 {
			for _, c := range startCountingMarkers(s.v) {
				end.applyCommand(c)
			}
			raw := batch.BuildMarker(batch.Producer{ID: 1}, batch.Marker{}, 1)
			batch.Stamp(raw, end.NextOffset, 1)
			h, _ := batch.ParseHeader(raw)
			end.applyBatch(&h, raw)
		}
		if end.Markers != want || (end.Expired != nil) != (want > 0) {
			t.Errorf("level %d: %d markers, and %+v", level, end.Markers, end.Expired)
		}
	}
}
