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
	Piece  int                 `json:"Piece,omitempty"`  // index of the first incomplete piece
	Offset int64               `json:"Offset,omitempty"` // next offset to write
	Last   wal.Position        `json:"Last"`             // zero before the first part
	Open   replica.OpenSegment `json:"Open"`
	Bytes  int64               `json:"Bytes,omitempty"` // of the batches so far
}

// positionVersion is the first byte of an encoded position. A segment copy from a peer uses a different value, so that
// neither resumes from the other's progress.
const positionVersion = 0x81

func (p *position) encode() []byte { return append([]byte{positionVersion}, must.JSON(p)...) }

// resume returns the position at which an unfinished copy can be continued, or the zero position. held may be nil.
func resume(held *segment.SegmentState) position {
	var p position
	if held == nil || len(held.Checkpoint) == 0 || held.Checkpoint[0] != positionVersion {
		return position{}
	}
	if err := json.Unmarshal(held.Checkpoint[1:], &p); err != nil {
		return position{}
	}
	if p.Last.Index != held.Last.Index || p.Offset != held.NextOffset {
		return position{}
	}
	return p
}
