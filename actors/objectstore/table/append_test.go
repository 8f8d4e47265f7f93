package table

import (
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
)

func TestCombineTakesEachPartitionOnce(t *testing.T) {
	type positions = map[kafka.PartitionIndex]cluster.TablePosition
	result := func(name string, p positions) peerlink.TableWritten {
		return peerlink.TableWritten{File: &iceberg.DataFile{Name: name}, Progress: cluster.TableProgress{Positions: p, BadRows: 1}}
	}
	from := cluster.TableProgress{Positions: positions{0: {Next: 1}, 1: {Next: 1}}, BadRows: 10}
	h := combine(from, []peerlink.TableWritten{result("a", positions{0: {Next: 5}}), {},
		result("b", positions{0: {Next: 7}, 1: {Next: 7}}), result("c", positions{2: {Next: 9}})}, time.Time{})
	got := h.progress.Positions
	if len(h.files) != 2 || h.files[1].Name != "c" || got[0].Next != 5 || got[1].Next != 1 || got[2].Next != 9 || h.progress.BadRows != 12 {
		t.Errorf("%+v", h)
	}
	if from.Positions[0].Next != 1 {
		t.Error("the committed state was changed")
	}
}
