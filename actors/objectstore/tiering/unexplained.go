package tiering

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/node/budget"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/wal/tier"
)

// maxUnexplained is how many directories with unexplained objects a node reports.
const maxUnexplained = 1000

// reason explains why the committed state neither refers to an object nor allows its deletion.
type reason struct{ problem, advice string } // a %s in advice stands for the delete command

var (
	unknownPartition = reason{"belong to no partition that this cluster has or remembers deleting",
		"they may be the only copy of records from before a rollback or `recover`; if you do not need them, %s"}
	otherHistory = reason{"are not part of their partition's log",
		"they hold records that a rollback or unclean election gave up, or are a second upload; copy them if you " +
			"need them, then %s, or let retention pass its offsets"}
	unadopted = reason{"were not adopted, since they contradict the surviving log, are corrupt or were not searched",
		"they may be the only copy of acknowledged records, so retention keeps them; copy them if you need them, " +
			"then %s"}
	unknownTable = reason{"belong to no table that this cluster has",
		"they may be the only copy of rows from before a rollback or `recover`; see `chronik-server help table-reference` " +
			"to bring the table back; delete the directory only after the restore points that have the table"}
)

const partlyNeeded = "they may be the only copy of records from before a rollback or `recover`; keep the directory " +
	"for as long as restore points need its other objects"

// strays sums up the unexplained objects of a directory.
type strays struct {
	reason
	first          string
	objects, bytes int64
}

// unexplained holds the listed objects that are neither in use nor provably deletable, by directory.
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

// addForgottenTables adds the directories of tables that the metadata lack, as after a rollback. It looks only after a
// takeover. If the listing fails, the earlier findings stand, so that a mere report does not stop the sweep.
func (u unexplained) addForgottenTables(ctx context.Context, store objectstore.Store, e *evidence, before unexplained) {
	if !e.leadsMeta || e.image.Fence().Era() == 0 {
		return
	}
	roots, err := restorepoint.UnknownTables(ctx, store, e.image)
	for root, s := range before {
		if err != nil && s.reason == unknownTable {
			roots = append(roots, root)
		}
	}
	for _, root := range roots {
		u[root] = strays{reason: unknownTable, first: root}
	}
}

// conditions returns health conditions for the strays that the previous listing found too; a single listing may just be
// newer than its evidence. needed marks the directories in which restore points need other objects.
func (u unexplained) conditions(before unexplained, needed map[string]bool) (all []health.Condition) {
	for _, dir := range slices.Sorted(maps.Keys(u)) {
		if s := u[dir]; before[dir].first == s.first {
			all = append(all, s.condition(dir, needed[dir]))
		}
	}
	return all
}

func (s strays) condition(dir string, needed bool) health.Condition {
	if s.reason == unknownTable {
		return health.Condition{Subject: dir, Problem: "keeping files in " + dir + " that " + s.problem, Advice: s.advice}
	}
	c := health.Condition{Subject: dir, Problem: fmt.Sprintf("keeping objects in %s that %s (%d, %s), such as %s",
		dir, s.problem, s.objects, budget.Size(s.bytes), s.first)}
	switch k, _ := tier.ParseKey(s.first); {
	case s.reason != unknownPartition:
		cost := fmt.Sprintf("its records for offsets %d to %d", k.Base, k.Next-1)
		return c.Advise(s.advice, remedy.DeleteObject.Losing(cost, s.first))
	case needed:
		return c.Advise(partlyNeeded)
	}
	return c.Advise(s.advice, remedy.DeleteObjects.Losing(fmt.Sprint(budget.Size(s.bytes), " of records"), dir))
}

// orphanedPoints describes restore points that have objects, but neither a manifest nor a tombstone.
func orphanedPoints(ids []string) health.Condition {
	const shown = 10
	return health.Condition{Subject: objectstore.BackupsDir,
		Problem: fmt.Sprintf("keeping objects of restore points that have no manifest and no record of a deletion "+
			"(%d), such as %s", len(ids), ids[0]),
	}.Advise("%s, or run %s", remedy.PutObjectBack.With(restorepoint.PointsDir+ids[0]),
		restorepoint.Deletion(ids[:min(len(ids), shown)]...))
}
