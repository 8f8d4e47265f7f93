package backup

import (
	"errors"
	"fmt"
	"io"

	"chronik/actors/cluster"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
)

// describeTables returns the tables of a point. Below feature level 6 it has none, since the sweep of an older node
// would not keep their files.
func describeTables(im *cluster.Image) (tables []restorepoint.Table) {
	if !im.AtLeast(cluster.Level6) {
		return nil
	}
	for _, t := range im.SortedTables() {
		tables = append(tables, restorepoint.Table{Topic: t.Topic, Name: t.Name, Seed: t.AsSeed(im)})
	}
	return tables
}

// unrepairedTables describes the rows that repairs have yet to refill. A point does not keep the files that have them.
func unrepairedTables(im *cluster.Image) (lacks []string) {
	for _, t := range im.SortedTables() {
		if t.Progress.Rewrites.Refill != nil {
			lacks = append(lacks, fmt.Sprintf("rows of the table of %s (until its repair has finished)", t.Name))
		}
	}
	return lacks
}

// scanDataFile implements restorepoint.Verifier.ScanDataFile.
func scanDataFile(size int64, readAt func([]byte, int64) error) error {
	_, err := io.Copy(io.Discard, datafile.NewVerifiedReader(size, readAt))
	if errors.Is(err, datafile.ErrCorrupt) {
		return fmt.Errorf("%w: %w", restorepoint.ErrCorrupt, err)
	}
	return err
}

// tableOutcome tells the operator what a restored topic's table begins with, or returns "" if it has none.
func tableOutcome(im *cluster.Image, topic kafka.TopicID) string {
	switch t := im.Tables[topic]; {
	case t != nil && t.Seed != nil:
		return "its table is copied in the background; see `table list`"
	case t != nil && t.Version > 0:
		return "it continues the table that was kept when the topic was deleted"
	case im.FillsTable(im.ByID[topic]):
		return "its table starts at the log start, without earlier rows"
	}
	return ""
}
