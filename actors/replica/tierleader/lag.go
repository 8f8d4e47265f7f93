package tierleader

import (
	"chronik/protocol/config"
	"chronik/wal/segment"
)

// dueSegments returns the segments from an offset on, up to the first whose upload the topic's copy lag delays.
// Each round looks again. As in Kafka, a timestamp in the future delays nothing.
func (p *Plan) dueSegments(from int64, cfg *config.Topic) []segment.SegmentInfo {
	rest := p.segmentsFrom(from)
	ms, bytes := cfg.CopyLag()
	if ms == 0 || bytes == 0 {
		return rest
	}
	newer := p.Size
	for i := range len(p.Segments) - len(rest) {
		newer -= p.Segments[i].Bytes
	}
	for i := range rest {
		newer -= rest[i].Bytes
		age := p.Now.UnixMilli() - rest[i].MaxTimestamp
		due := (ms > 0 && (age < 0 || age >= ms)) || (bytes > 0 && newer >= bytes)
		if !due {
			return rest[:i]
		}
	}
	return rest
}
