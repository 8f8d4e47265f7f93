package restore

import (
	"encoding/json"

	"chronik/actors/replica"
	"chronik/protocol/must"
	"chronik/wal"
	"chronik/wal/segment"
)

// position is how far a download has come. It is stored with each part, in the place of a checkpoint.
type position struct {
	Piece  int                 `json:"Piece,omitempty"`  // the first that is not whole
	Offset int64               `json:"Offset,omitempty"` // the next
	Last   wal.Position        `json:"Last"`             // zero before the first part
	Open   replica.OpenSegment `json:"Open"`
	Bytes  int64               `json:"Bytes,omitempty"` // of the batches so far
}

// positionVersion differs from that of a copy from a peer, so that each discards what the other has left.
const positionVersion = 0x81

func (p *position) encode() []byte { return append([]byte{positionVersion}, must.JSON(p)...) }

// resume returns the position at which an unfinished copy can be continued, or the zero position. held may be nil.
func resume(held *segment.SegmentState) position {
	var p position
	if held == nil || len(held.Checkpoint) == 0 || held.Checkpoint[0] != positionVersion ||
		json.Unmarshal(held.Checkpoint[1:], &p) != nil ||
		p.Last.Index != held.Last.Index || p.Offset != held.NextOffset {
		return position{}
	}
	return p
}
