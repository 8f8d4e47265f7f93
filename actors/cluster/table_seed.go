package cluster

import (
	"maps"
	"slices"

	"chronik/protocol/kafka"
	"chronik/wal"
)

// TableSeed says where the rows of a restored table are, until they have been copied into its own directory. The table
// has no version meanwhile. A seed is immutable, and needs feature level 6.
type TableSeed struct {
	// Sources has more than one entry if the restore point was taken during an earlier copy. The latest comes first.
	Sources []TableSource `json:"Sources"`
	// Point is the restore point in the cluster's own store that keeps the files, or "".
	Point string `json:"Point,omitempty"`
	// Rows and Progress are the table's at the time of the point. Progress is nil if the point did not record them.
	Rows     int64          `json:"Rows,omitempty"`
	Progress *TableProgress `json:"Progress,omitempty"`
	// Terms has the terms of the topic's partitions in the point. A restore adds them.
	Terms map[kafka.PartitionIndex]wal.Term `json:"Terms,omitempty"`
	// MayBeEmpty says that the table was new or dropped at that time, so that a lack of files is no loss.
	MayBeEmpty bool `json:"MayBeEmpty,omitempty"`
	// Partial skips the data files that are missing or corrupt.
	Partial bool `json:"Partial,omitempty"`
}

// TableSource is the directory of a table in any object store.
type TableSource struct {
	// Store is a URL; "" is the own store of the cluster or restore point that has the seed.
	Store      string        `json:"Store,omitempty"`
	ID         kafka.TopicID `json:"ID"`
	Generation int64         `json:"Generation,omitempty"`
	// Metadata is the metadata file that a restore point keeps there, or "".
	Metadata string `json:"Metadata,omitempty"`
	// Signature, if known, tells the table's later versions from foreign ones; see TableProgress.
	Signature string `json:"Signature,omitempty"`
}

// Root is like Table.Root.
func (s TableSource) Root() string { return (&Table{Topic: s.ID}).Root() }

// Dir is like Table.Dir.
func (s TableSource) Dir() string { return (&Table{Topic: s.ID, Generation: s.Generation}).Dir() }

// Source returns the table's own directory and current metadata file.
func (t *Table) Source() TableSource {
	return TableSource{ID: t.ID(), Generation: t.Generation, Metadata: t.Metadata, Signature: t.Progress.Signature}
}

// AsSeed returns the seed that restores the table's current state. era is that of the fence.
func (t *Table) AsSeed(era uint64) *TableSeed {
	progress := t.Progress
	progress.Era = era
	seed := TableSeed{Rows: t.Rows, Progress: &progress, MayBeEmpty: t.Version == 0}
	if t.Seed != nil {
		seed = *t.Seed
	}
	seed.Sources, seed.Point = append([]TableSource{t.Source()}, seed.Sources...), ""
	return &seed
}

// In returns the seed as another cluster sees it, given the URL of the store that the seed calls its own.
func (s TableSeed) In(store string) *TableSeed {
	s.Sources = slices.Clone(s.Sources)
	for i := range s.Sources {
		if s.Sources[i].Store == "" {
			s.Sources[i].Store = store
		}
	}
	return &s
}

// NeedsOtherStore reports whether the copy reads from outside the cluster's own prefix. s may be nil.
func (s *TableSeed) NeedsOtherStore() bool {
	return s != nil && s.Sources[len(s.Sources)-1].Store != ""
}

// KeptTable returns the table from which a seed was taken, if its topic has been deleted. Otherwise it returns nil.
func (im *Image) KeptTable(s *TableSeed) *Table {
	t := im.TableByID(s.Sources[0].ID)
	if t == nil || t.Generation != s.Sources[0].Generation || im.Stored(t.Topic) != nil || (t.Version == 0 && t.Seed == nil) {
		return nil
	}
	return t
}

// OnlyGained reports whether no row was removed between the point and a later version, as far as that is known.
func (s *TableSeed) OnlyGained(rows int64, later *TableProgress) bool {
	return s.Progress == nil || rows-s.Rows >= later.Appended-s.Progress.Appended
}

// Rewind returns a later version to the point's positions if it may have passed over records that the point's log has:
// after a gap, a takeover, an election, or with another topic. Any election counts, since a rollback to a recent copy
// leaves no other trace. It reports whether it did. s may be nil.
func (s *TableSeed) Rewind(later *TableProgress, now kafka.Timestamp) bool {
	if s == nil || s.Progress == nil || len(s.Sources) > 1 { // the latter has the positions of an earlier point
		return false
	}
	point, repeated := s.Progress, kafka.Offset(0)
	diverged := later.Era != point.Era || later.Topic != point.Topic || later.Missed > point.Missed || later.Diverged > point.Diverged
	for index, p := range later.Positions {
		repeated += max(p.Next-point.Positions[index].Next, 0)
		term, known := s.Terms[index]
		diverged = diverged || (known && int64(p.Epoch) > int64(term))
	}
	if !diverged {
		return false
	}
	later.Topic, later.Partitions = point.Topic, point.Partitions
	later.Positions = maps.Clone(point.Positions)
	if repeated > 0 {
		later.Diverged += int64(repeated)
		later.Gap, later.GapAt = "the table continues where it was at the restore point; its later rows stay, and some may repeat", now
	}
	return true
}
