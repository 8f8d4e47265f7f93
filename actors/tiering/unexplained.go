package tiering

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/actors/budget"
	"chronik/actors/health"
	"chronik/actors/objectstore"
	"chronik/actors/restorepoint"
	"chronik/wal/tier"
)

// maxUnexplained is how many directories with unexplained objects a node reports.
const maxUnexplained = 1000

// reason says why the committed state neither names an object nor allows its deletion.
type reason struct{ problem, advice string }

var (
	unknownPartition = reason{"belong to no partition that this cluster has or remembers deleting",
		"they may be the only copy of records from before a rollback or `recover`; if you do not need them, delete " +
			"this directory from the store"}
	otherHistory = reason{"are not part of their partition's log",
		"they hold records that a rollback or unclean election gave up, or are a second upload; copy them if you " +
			"need them, then delete the named object, or let retention pass its offsets"}
	unadopted = reason{"were not adopted, since they contradict the surviving log, are corrupt or were not searched",
		"they may be the only copy of acknowledged records, so retention keeps them; copy them if you need them, " +
			"then delete the named object"}
)

const partlyNeeded = "they may be the only copy of records from before a rollback or `recover`; keep the directory " +
	"for as long as restore points need its other objects"

// strays sums up the unexplained objects of a directory.
type strays struct {
	reason
	first          string
	objects, bytes int64
}

// unexplained is what one listing has found, by directory.
type unexplained map[string]strays

func (u unexplained) add(dir tier.Dir, o objectstore.Object, why reason) {
	s, known := u[dir.String()]
	if !known {
		if len(u) >= maxUnexplained {
			return
		}
		s = strays{reason: why, first: o.Key}
	}
	s.objects, s.bytes = s.objects+1, s.bytes+o.Size
	u[dir.String()] = s
}

// conditions describes what the listing before has found too. A single listing may be ahead of its evidence. needed
// has the directories with other objects that must stay.
func (u unexplained) conditions(before unexplained, needed map[string]bool) (all []health.Condition) {
	for _, dir := range slices.Sorted(maps.Keys(u)) {
		if s := u[dir]; before[dir].first == s.first {
			if s.reason == unknownPartition && needed[dir] {
				s.advice = partlyNeeded
			}
			all = append(all, health.Condition{Subject: dir, Advice: s.advice, Problem: fmt.Sprintf(
				"keeping objects in %s that %s (%d, %s), such as %s", dir, s.problem, s.objects, budget.Size(s.bytes),
				s.first)})
		}
	}
	return all
}

// orphanedPoints describes restore points that have objects, but neither a manifest nor a tombstone.
func orphanedPoints(ids []string) health.Condition {
	const shown = 10
	return health.Condition{Subject: objectstore.BackupsDir,
		Problem: fmt.Sprintf("keeping objects of restore points that have no manifest and no record of a deletion "+
			"(%d), such as %s", len(ids), ids[0]),
		Advice: fmt.Sprintf("put back %sID from an older version of the bucket, or run `chronik-server backup delete %s`",
			restorepoint.PointsDir, strings.Join(ids[:min(len(ids), shown)], " "))}
}
