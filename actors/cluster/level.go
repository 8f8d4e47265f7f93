package cluster

import (
	"fmt"

	"chronik/actors/node/health/remedy"
)

// ChronikVersion is the feature that versions Chronik's own stored formats and peer messages. Its finalized
// level is the cluster's feature level.
const ChronikVersion = "chronik.version"

// FeatureLevel says which stored formats and peer messages a cluster may use. It is raised only when every node
// supports the new level, and is never lowered. Code that writes a format or sends a message that an older
// release does not know checks the level first, so that a rollback works until the level is raised.
type FeatureLevel int16

const (
	// Level1 is the first release.
	Level1 FeatureLevel = 1
	// Level2 adds security, quotas and recovery.
	Level2 FeatureLevel = 2
	// Level3 lets segments refer to the files of the write-ahead log, and adds the object store.
	Level3 FeatureLevel = 3
	// Level4 fences the object store against copies of a cluster, and adds partial restore points.
	Level4 FeatureLevel = 4
	// Level5 makes deletions depend on the state of the cluster, not on one node's settings, clock or metadata.
	Level5 FeatureLevel = 5
	// Level6 records the files that were applied to the cluster, and lets joining and dead nodes follow the others' settings.
	Level6 FeatureLevel = 6
	// Level7 lets long-running work store its progress.
	Level7 FeatureLevel = 7
	// Level8 tracks the records that consumer groups have not read, and lets the log recycle drained files. It also adds
	// replication through the object store, and client.racks.
	Level8 FeatureLevel = 8
	// MaxLevel is the highest level that this program supports. A new cluster starts at it.
	MaxLevel = Level8
)

// FeatureLevel returns the cluster's feature level. It is Level1 on a node that has no cluster yet.
func (im *Image) FeatureLevel() FeatureLevel { return FeatureLevel(im.Level(ChronikVersion)) }

// AtLeast reports whether the cluster may use the formats and messages of a level.
func (im *Image) AtLeast(level FeatureLevel) bool { return im.FeatureLevel() >= level }

// Require returns a *LevelError unless the cluster is at a level or above. feature names what was asked for, in
// the singular: "creating an ACL".
func (im *Image) Require(level FeatureLevel, feature string) error {
	if im.AtLeast(level) {
		return nil
	}
	return &LevelError{Feature: feature, Need: level, Have: im.FeatureLevel()}
}

// LevelError refuses a feature that needs a higher feature level. Clients get it as UNSUPPORTED_VERSION.
type LevelError struct {
	Feature    string
	Need, Have FeatureLevel
}

func (e *LevelError) Error() string {
	return fmt.Sprintf("%s requires cluster feature level %d, but the cluster is at level %d; "+
		"upgrade every node, then run %s", e.Feature, e.Need, e.Have, remedy.Upgrade.With())
}

// MaxLevel returns the highest feature level that a node's program supports.
func (s Supports) MaxLevel() FeatureLevel {
	_, most, _ := s.Range(ChronikVersion)
	return FeatureLevel(most)
}

// Rewrites says which stored data a cluster writes or uploads again once it reaches the level. It is "" for none.
func (l FeatureLevel) Rewrites() string { return rewrites[l] }

// rewrites needs an entry for every level.
var rewrites = map[FeatureLevel]string{
	Level1: "",
	Level2: "",
	Level3: "stored batches stay in place, but defragmentation may write new ones a second time",
	Level4: "",
	Level5: "",
	Level6: "frozen tables with iceberg.retention.ms are rewritten without their expired rows, and restore points keep " +
		"the table files that they name",
	Level7: "if restore points are scheduled and expire, they upload the other records of each pack with deleted records " +
		"again, spread over backup.retention.ms or a week; the store holds both copies until the older points expire. " +
		"Older releases packed all topics together, so an archive is affected where it shares a pack with expired or compacted records, " +
		"including committed offsets, or with hundreds of small partitions",
	Level8: "",
}
