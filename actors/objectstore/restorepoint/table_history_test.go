package restorepoint

import (
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
)

// tableVersion returns a version with a metadata file of that name, and a data file for each number.
func tableVersion(name string, epoch kafka.LeaderEpoch, dataFiles ...uint64) *TableVersion {
	v := &TableVersion{Files: []objectstore.Object{{Key: name}}}
	v.Progress.Positions = map[kafka.PartitionIndex]cluster.TablePosition{0: {Epoch: epoch}}
	for _, n := range dataFiles {
		v.Files = append(v.Files, objectstore.Object{Key: iceberg.DataFileName(1, rand.New(rand.NewPCG(n, 0)))})
	}
	return v
}

func TestAmbiguousTableVersions(t *testing.T) {
	const original, restored = 2, 100_002
	root := cluster.TableSource{}.Root()
	grown := tableVersion("moved", restored, 1, 2)
	grown.Progress.Positions[1] = cluster.TablePosition{Epoch: 3}
	for _, c := range []struct {
		name           string
		own, ambiguous []*TableVersion
		want           []string // the first version, and what it names
	}{
		{"a move", []*TableVersion{tableVersion("own", restored, 1)},
			[]*TableVersion{tableVersion("moved", restored+1, 1, 2)}, []string{"moved"}},
		{"a move, and rows only in a new partition", []*TableVersion{tableVersion("own", restored, 1)},
			[]*TableVersion{grown}, []string{"moved"}},
		{"a move and a merge", []*TableVersion{tableVersion("own", restored, 1)},
			[]*TableVersion{tableVersion("moved", restored+1, 2)}, []string{"moved", "own", root}},
		{"a copy", []*TableVersion{tableVersion("own", restored, 1, 2)},
			[]*TableVersion{tableVersion("copy", original, 1, 3)}, []string{"own", "copy"}},
		{"a copy, and an erasure without new rows", []*TableVersion{tableVersion("own", original, 2)},
			[]*TableVersion{tableVersion("copy", original, 1, 3)}, []string{"own", "copy"}},
		{"a move and a copy", nil,
			[]*TableVersion{tableVersion("copy", original, 1, 3), tableVersion("moved", restored+1, 1, 2)}, []string{"moved", "copy", root}},
	} {
		sizes := map[string]int64{}
		for _, v := range slices.Concat(c.own, c.ambiguous) {
			for _, key := range v.keys() {
				sizes[key] = 1
			}
		}
		first := newTableHistory(cluster.TableSource{}).merge(c.own, c.ambiguous, sizes)[0]
		if got := append([]string{first.URL()}, first.Later...); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
