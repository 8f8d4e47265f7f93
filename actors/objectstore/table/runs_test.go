package table

import (
	"encoding/hex"
	"slices"
	"testing"

	"chronik/actors/cluster"
	"chronik/protocol/iceberg/datafile"
)

var anywhere = cluster.LostRows{Offsets: unbounded, Times: unbounded}

// With a marker after each record, the runs of a table do not fit into one window.
func TestWindowsFindEachMissingRowOnce(t *testing.T) {
	const partitions, offsets = 3, 2 * maxRuns
	windows, found := 0, 0
	for start := (rowPosition{}); start != lastRowPosition; windows++ {
		w := window{start: start, end: lastRowPosition, size: maxRuns}
		present := newRunBuilder(w.add)
		for i := range partitions * offsets / 2 {
			present.add(&datafile.Row{Partition: int32(i % partitions), Offset: int64(i / partitions * 2)})
		}
		present.flush()
		missing := newMissingRows(anywhere, w.runs)
		for p := range int32(partitions) {
			for in := w.clip(p, cluster.Interval{Last: offsets - 1}); in.First <= in.Last; in.First++ {
				at := rowPosition{p, in.First}
				if !w.has(at) || missing.has(rowID{rowPosition: at}) != (at.offset%2 == 1) || len(w.runs) >= 2*maxRuns {
					t.Fatalf("%v in a window of %d runs", at, len(w.runs))
				}
				found++
			}
		}
		start = w.end
	}
	if windows < 2 || found != partitions*offsets {
		t.Fatalf("%d windows had %d offsets", windows, found)
	}
}

func TestRepeatedOffsetsDifferByTime(t *testing.T) {
	var runs []run
	present := newRunBuilder(func(r run) { runs = append(runs, r) })
	for _, row := range [][2]int64{{0, 10}, {1, 11}, {2, 12}, {1, 31}} {
		present.add(&datafile.Row{Offset: row[0], Time: row[1]})
	}
	present.flush()
	missing := newMissingRows(anywhere, runs)
	for row, want := range map[[2]int64]bool{{1, 11}: false, {2, 12}: false, {1, 31}: false, {1, 21}: true, {2, 31}: true} {
		if missing.has(rowID{rowPosition: rowPosition{offset: row[0]}, time: row[1], diverged: anyDiverged}) != want {
			t.Errorf("offset %d at time %d", row[0], row[1])
		}
	}
}

func TestSidecarFormatIsPinned(t *testing.T) {
	runs := []run{{Partition: 1, Offsets: cluster.Interval{First: 2, Last: 3}, Times: cluster.Interval{First: -1, Last: 5}, Diverged: 6,
		Key: 7, Read: logMark{End: 8, Epoch: 9, Topic: 10}, Version: 11, Digest: 12}}
	data := encodeRuns(runs)
	const want = "010000000700000002000000000000000300000000000000ffffffffffffffff05000000000000000600000000000000" +
		"0800000000000000090000000a0000000b000000000000000c000000"
	if hex.EncodeToString(data) != want || !slices.Equal(decodeRuns(data), runs) {
		t.Fatalf("%x", data)
	}
}
