package backup

import (
	"testing"

	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/config"
)

func TestSamplingIsOptIn(t *testing.T) {
	on := config.Backup{SampleTiered: true}
	complete := restorepoint.History{}.With(&restorepoint.Manifest{})
	partial := restorepoint.History{}.With(&restorepoint.Manifest{Lacks: []string{"records"}})
	if r := (&run{scheduled: true, known: complete}); !r.maySample(on) || r.maySample(config.Default().Backup) {
		t.Error("the setting is ignored")
	}
	for name, r := range map[string]*run{
		"manual":                      {known: complete},
		"first":                       {scheduled: true},
		"after a partial point":       {scheduled: true, known: partial},
		"after a failed verification": {scheduled: true, known: complete, suspect: true},
		"retry":                       {scheduled: true, known: complete, lost: map[string][]int64{"t-0": {1}}},
	} {
		if r.maySample(on) {
			t.Errorf("%s: only a sample is checked", name)
		}
	}
}

func TestLostObjectCountsForEachPartition(t *testing.T) {
	lost := lostOffsets([]restorepoint.Problem{{Partitions: []string{"copy-0", "original-0"}, TieredTo: 8}})
	if len(lost) != 2 || lost["original-0"][0] != 7 {
		t.Errorf("lost offsets: %v", lost)
	}
}
