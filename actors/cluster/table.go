package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// MaxTables is how many tables a cluster may have, including those of deleted topics.
const MaxTables = 10_000

// Table is the committed state of a topic's Iceberg table (package table). It is immutable, outlasts its topic, and
// needs feature level 5.
type Table struct {
	// Topic is the topic's StoredAs, and Name its name at the last commit.
	Topic kafka.TopicID `json:"Topic"`
	Name  string        `json:"Name"`
	// Home, if set, names the table's directory instead of Topic. Former is set while the table has no topic. Both need
	// feature level 6.
	Home   kafka.TopicID `json:"Home,omitzero"`
	Former *FormerTopic  `json:"Former,omitempty"`
	// Generation is the table generation: the number of times that the table was dropped. Dropping is set while files of
	// earlier table generations may remain.
	Generation int64 `json:"Generation,omitempty"`
	Dropping   bool  `json:"Dropping,omitempty"`
	// Version counts the commits of this table generation. Metadata names the current metadata file, unless Version is 0.
	Version  int64  `json:"Version,omitempty"`
	Metadata string `json:"Metadata,omitempty"`

	// Published is the snapshot that an outside catalog was last known to have, or 0. See PublishAllowed for negative
	// values.
	Published int64 `json:"Published,omitempty"`

	// Committed is the time of the last commit. Rows, Files and Bytes are those of its snapshot.
	Committed kafka.Timestamp `json:"Committed,omitempty"`
	Rows      int64           `json:"Rows,omitempty"`
	Files     int64           `json:"Files,omitempty"`
	Bytes     int64           `json:"Bytes,omitempty"`

	Progress TableProgress `json:"Progress,omitzero"`

	// Seed is set while a restore copies the table.
	Seed *TableSeed `json:"Seed,omitempty"`
}

// TableProgress records how far a table has read its topic. Each metadata file has a copy.
type TableProgress struct {
	// Topic is the topic to which the positions refer, once the table was attached to one. It needs feature level 6.
	Topic kafka.TopicID `json:"Topic,omitzero"`
	// Positions lacks the partitions that were never read. They are read from the log start.
	Positions map[kafka.PartitionIndex]TablePosition `json:"Positions,omitempty"`
	// Partitions is the topic's partition count at the first commit. Partitions added later are read from offset 0.
	Partitions int32 `json:"Partitions,omitempty"`
	// Appended counts the rows that were added, and Era is Fence.Era at the last commit. Both need feature level 6.
	Era      uint64 `json:"Era,omitempty"`
	Appended int64  `json:"Appended,omitempty"`
	// Writer identifies the process that made the last commit, by its table actor's start in microseconds. While it
	// stays the same, the cluster has not been rolled back. It needs feature level 6.
	Writer int64 `json:"Writer,omitempty"`
	// Signature is in the names of all files from the version SignedFrom on. See iceberg.Signature. Only a restored
	// cluster records them, from feature level 6 on.
	Signature  string `json:"Signature,omitempty"`
	SignedFrom int64  `json:"SignedFrom,omitempty"`
	// BadRows counts the rows that were written with an error.
	BadRows int64 `json:"BadRows,omitempty"`
	// Missed counts the offsets that were deleted before they were read, and Diverged those whose rows stay although
	// the log has lost their records.
	Missed   int64 `json:"Missed,omitempty"`
	Diverged int64 `json:"Diverged,omitempty"`
	// Gap describes the latest missed or diverged offsets; it was found at GapAt.
	Gap   string          `json:"Gap,omitempty"`
	GapAt kafka.Timestamp `json:"GapAt,omitempty"`

	// NotRestored holds the URLs of metadata files, or of a table's directory, that may have rows which the cluster's
	// restore has left in the old prefix. It needs feature level 6.
	NotRestored []string `json:"NotRestored,omitempty"`

	Rewrites TableRewrites `json:"Rewrites,omitzero"`

	// Columns and Quality need feature level 6.
	Columns TableColumns `json:"Columns,omitzero"`
	Quality RowQuality   `json:"Quality,omitzero"`
}

// BelowLevel6 reports whether the last commit was made below feature level 6, and so perhaps by release 0.4.0.
func (p *TableProgress) BelowLevel6() bool { return p.Writer == 0 }

// TablePosition is a table's read position in a partition.
type TablePosition struct {
	Next kafka.Offset `json:"Next"`
	// Epoch and CRC are those of the batch before Next. Epoch is NoLeaderEpoch if that batch was not read.
	Epoch kafka.LeaderEpoch `json:"Epoch"`
	CRC   uint32            `json:"CRC,omitempty"`
	// Time is that batch's newest timestamp. The partition with the oldest is read first.
	Time kafka.Timestamp `json:"Time,omitempty"`
	// Ends holds the final positions in recent leader epochs, from which a restore learns how far the table had read
	// before an election. WholeCRC is the batch's checksum as a restore point has it, which covers the offset and epoch
	// too. Both need feature level 6.
	Ends     EpochEnds `json:"Ends,omitempty"`
	WholeCRC uint32    `json:"WholeCRC,omitempty"`
	// HistoryEnd is the log end offset when the partition was first read; it is kept until Next has passed it. Offsets
	// removed by compaction count as a gap only beyond it.
	HistoryEnd kafka.Offset `json:"HistoryEnd,omitempty"`
	// Adopted is set if the position came from a table version in the object store, which another copy of the cluster may
	// have written. Until it is checked against the log, OwnNext and OwnEpoch are the last position known to be valid in
	// this cluster.
	Adopted  bool              `json:"Adopted,omitempty"`
	OwnNext  kafka.Offset      `json:"OwnNext,omitempty"`
	OwnEpoch kafka.LeaderEpoch `json:"OwnEpoch,omitempty"`
	// Attached is set if the position was reached in another topic, and has not yet been mapped to an offset in this one.
	// The two logs are equal up to the lower of OwnNext and the end of OwnEpoch; each is -1 if unknown. It needs feature
	// level 6.
	Attached bool `json:"Attached,omitempty"`
}

// Position returns the table's read position in a partition, and whether it is known. If not, reading begins at the log
// start. t may be nil.
func (t *Table) Position(p kafka.PartitionIndex) (TablePosition, bool) {
	if t == nil {
		return TablePosition{Epoch: kafka.NoLeaderEpoch}, false
	}
	if position, ok := t.Progress.Positions[p]; ok {
		return position, true
	}
	added := t.Progress.Partitions > 0 && int32(p) >= t.Progress.Partitions
	return TablePosition{Epoch: kafka.NoLeaderEpoch}, added
}

// TablesDir is the directory of all tables in the object store.
const TablesDir = "tables/"

// ID identifies the table, whichever topic it belongs to.
func (t *Table) ID() kafka.TopicID { return cmp.Or(t.Home, t.Topic) }

// Root returns the directory of all table generations, with a trailing slash.
func (t *Table) Root() string { return TablesDir + t.ID().String() + "/" }

// Dir returns the directory of the table's files, with a trailing slash. Those of later table generations sort after it.
func (t *Table) Dir() string { return fmt.Sprintf("%s%06d/", t.Root(), t.Generation) }

// SortedTables returns the tables in the order of their names.
func (im *Image) SortedTables() []*Table {
	return slices.SortedFunc(maps.Values(im.Tables), func(a, b *Table) int {
		if a.Name != b.Name {
			return strings.Compare(a.Name, b.Name)
		}
		return slices.Compare(a.Topic[:], b.Topic[:])
	})
}

// FillsTable reports whether a topic's records go into its table. t may be nil.
func (im *Image) FillsTable(t *Topic) bool {
	return t != nil && t.Configs[config.TableEnable] != "" && config.TableOf(t.Configs).Enabled && im.AtLeast(Level5)
}

// TableHold returns the first offset of a partition that its table still needs, if it needs any.
func (im *Image) TableHold(ref PartitionRef) (_ kafka.Offset, held bool) {
	if !im.FillsTable(ref.Topic) || im.Fence().Detached {
		return 0, false
	}
	t := im.Tables[ref.Topic.StoredAs()]
	position, _ := t.Position(ref.Partition.Index)
	if t != nil && t.Progress.Rewrites.Refill != nil {
		position.Next = min(position.Next, kafka.Offset(max(t.Progress.Rewrites.Refill.Offsets.First, 0)))
	}
	if position.Adopted || position.Attached {
		return min(position.Next, max(position.OwnNext, 0)), true
	}
	return position.Next, true
}

// HasTables reports whether any topic has a table, or is to get one, or the outside catalog still has one.
func (im *Image) HasTables() bool {
	for _, t := range im.Topics {
		if im.FillsTable(t) {
			return true
		}
	}
	return len(im.Tables) > 0 || len(im.Outside.Entries) > 0
}
