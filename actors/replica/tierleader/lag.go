package tierleader

import (
	"chronik/protocol/config"
	"chronik/wal/segment"
)

// dueSegments returns the segments from an offset on that are due for upload. It stops at the first that the topic's
// copy lag still delays; each round checks again. As in Kafka, a timestamp in the future causes no delay.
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
