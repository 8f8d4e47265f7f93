package cluster

import (
	"strings"
	"testing"

	"chronik/protocol/kafka"
)

// TestRewindAfterElection: at the point, the table was at offset 5 in epoch 2, and the log ended at 10 in term 3.
func TestRewindAfterElection(t *testing.T) {
	type positions = map[kafka.PartitionIndex]TablePosition
	seed := &TableSeed{Progress: &TableProgress{Positions: positions{0: {Next: 5, Epoch: 2}}},
		Logs: map[kafka.PartitionIndex]RestoredLog{0: {Term: 3, End: 10, CRC: 0xa}}}
	for ends, want := range map[EpochEnds]kafka.Offset{
		"4:15:c 3:10:a 2:7:b": 10,
		"3:10:f 2:7:b":        7, // a rollback has used epoch 3 again
		"2:6:b":               6,
		"4:15:c":              5,
	} {
		later := &TableProgress{Positions: positions{0: {Next: 20, Epoch: 9, Ends: ends}}}
		seed.Rewind(later, 1)
		if later.Positions[0].Next != want || strings.Contains(later.Gap, "repeat") != (want < 10) {
			t.Errorf("%s: %+v, expected offset %d", ends, later, want)
		}
	}
}

// TestRewindAfterRollback: a rollback that the fence has missed uses the point's term again, for other records.
func TestRewindAfterRollback(t *testing.T) {
	type positions = map[kafka.PartitionIndex]TablePosition
	seed := &TableSeed{Progress: &TableProgress{Writer: 1, Positions: positions{0: {Next: 5, Epoch: 2}}},
		Logs: map[kafka.PartitionIndex]RestoredLog{0: {Term: 3, End: 10, CRC: 0xa}}}
	for writer, want := range map[int64]kafka.Offset{1: 20, 2: 7} {
		later := &TableProgress{Writer: writer, Positions: positions{0: {Next: 20, Epoch: 3, Ends: "2:7:b"}}}
		seed.Rewind(later, 1)
		if later.Positions[0].Next != want {
			t.Errorf("writer %d: %+v, expected offset %d", writer, later, want)
		}
	}
}
