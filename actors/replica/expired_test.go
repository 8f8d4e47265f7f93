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
		end.RecordsEnd = end.NextOffset - kafka.Offset(c.markers)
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

// TestRecordsEnd: a replica of an earlier release does not keep RecordsEnd, so none may until the log says so.
func TestRecordsEnd(t *testing.T) {
	for _, c := range []struct {
		level cluster.FeatureLevel
		log   string // p is a plain record; a and b are those of two transactions; A commits a, and X aborts it
		want  kafka.Offset
	}{
		{cluster.Level7, "pp", 2}, {cluster.Level7, "aA", 1},
		{cluster.Level8, "aA", 1}, {cluster.Level8, "aAaaX", 1}, {cluster.Level8, "aAaXaaA", 6}, {cluster.Level8, "aAaXp", 5},
		{cluster.Level8, "aAapA", 4}, {cluster.Level8, "aAA", 1}, {cluster.Level8, "aAbaX", 5},
	} {
		s := newScene(t)
		im := *s.Node.View.Image()
		im.Levels = map[string]int16{cluster.ChronikVersion: int16(c.level)}
		s.Node.View.Publish(&im)
		end := s.v.log.end
		for _, kind := range c.log {
			raw := recordOfKind(kind)
			batch.Stamp(raw, end.NextOffset, 1)
			h, _ := batch.ParseHeader(raw)
			if h.Control() {
				for _, command := range trackRecordsEnd(s.v) {
					end.applyCommand(command)
				}
			}
			end.applyBatch(&h, raw)
		}
		if got := end.recordsEnd(); got != c.want || (end.RecordsEnd != 0) != (c.level == cluster.Level8) {
			t.Errorf("%+v: %d, with RecordsEnd %d", c, got, end.RecordsEnd)
		}
	}
}

func recordOfKind(kind rune) []byte {
	params := batch.Params{Producer: &batch.Producer{ID: 1}, Transactional: true}
	switch kind {
	case 'A', 'X':
		return batch.BuildMarker(*params.Producer, batch.Marker{Commit: kind == 'A'}, 1)
	case 'b':
		params.Producer.ID = 2
	case 'p':
		params = batch.Params{}
	}
	return batch.Build(params, []batch.Record{{Value: []byte("v")}})
}
