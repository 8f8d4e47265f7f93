package restore

import (
	"fmt"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/config"
)

// Subjects of conditions.
const (
	optionSubject  = "--restore-from"
	partialSubject = "--restore-partial"
)

// CheckOptions raises health conditions for restore options that were ignored, and for data that the restore left out.
// origin may be nil. It returns true the first time that it finds the options ignored.
func CheckOptions(conditions *health.Conditions, s *config.Settings, origin *cluster.Origin) bool {
	if s.RestoreFrom == "" {
		return false
	}
	if !selects(s, origin) {
		return conditions.Raise(health.OptionIgnored, health.Condition{Subject: optionSubject,
			Problem: "--restore-from and its options are ignored, because the node already has data",
			Advice: "remove them; to restore, start all nodes with empty data directories and a new " +
				"--object-store prefix"})
	}
	missing := origin.Missing
	if last := len(missing) - 1; last >= 0 && strings.HasPrefix(missing[last], cluster.TablesDir) {
		conditions.Raise(health.RestoreNeedsSource, health.Condition{Subject: optionSubject, Advice: restorepoint.SaveLaterRows,
			Problem: fmt.Sprintf("some tables were not restored from %s: %s", origin.Source, missing[last])})
		missing = missing[:last]
	}
	if s.RestorePartial && len(missing) > 0 {
		conditions.Raise(health.RestoreIncomplete, health.Condition{Subject: partialSubject,
			Problem: "the cluster was restored without " + restorepoint.Summary(missing),
			Advice: "the log of the first node has the whole list; to accept the loss, restart the nodes without " +
				"--restore-partial"})
	}
	return false
}

// selects reports whether the options could have selected the point that a cluster was restored from.
func selects(s *config.Settings, origin *cluster.Origin) bool {
	if origin == nil || origin.Source != s.RestoreFrom {
		return false
	}
	began, _ := restorepoint.Began(origin.Point)
	return (s.RestorePoint == "" || s.RestorePoint == origin.Point) && (s.RestoreAt.IsZero() || !began.After(s.RestoreAt))
}

// reportSource raises a health condition while partitions still need the prefix that their cluster was restored from.
func reportSource(conditions *health.Conditions, im *cluster.Image, partitions int) {
	if partitions == 0 {
		conditions.Clear(health.RestoreNeedsSource, "")
		return
	}
	conditions.Raise(health.RestoreNeedsSource, health.Condition{
		Problem: fmt.Sprintf("restored partitions still need %s: %d", im.Origin.Source, partitions),
	}.Advise("keep that prefix until this finding has gone and %s has succeeded", remedy.CreateBackup.With()))
}
