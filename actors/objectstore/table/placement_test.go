package table

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/protocol/batch"
)

func TestCompactedBatchIsRecognizedInAMirror(t *testing.T) {
	at := cluster.TablePosition{Next: 12, CRC: 7, Time: 100}
	for name, c := range map[string]struct {
		header       batch.Header
		mirror, want bool
	}{
		"compacted":    {batch.Header{BaseOffset: 10, LastDelta: 1, RecordCount: 1, MaxTimestamp: 100}, true, true},
		"no mirror":    {batch.Header{BaseOffset: 10, LastDelta: 1, RecordCount: 1, MaxTimestamp: 100}, false, false},
		"another time": {batch.Header{BaseOffset: 10, LastDelta: 1, RecordCount: 1, MaxTimestamp: 101}, true, false},
		"another end":  {batch.Header{BaseOffset: 10, LastDelta: 2, RecordCount: 1, MaxTimestamp: 100}, true, false},
		"another CRC":  {batch.Header{BaseOffset: 10, LastDelta: 1, RecordCount: 2, MaxTimestamp: 100, CRC: 8}, true, false},
	} {
		if got := isLastRead(&c.header, at, c.mirror); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
