package main

var rewriteTests = []string{"-count=1 -run ^TestTableErase|^TestTableRepair|^TestTableRefill|^TestTableRewrites ./actors/actortest"}

// rewriteMutants keep rows that were to be erased, or have a repair lose or repeat rows.
var rewriteMutants = []mutant{
	{"LAKE", "an append rewrites the head manifest", "protocol/iceberg/snapshot.go",
		"write = w.extend", "write = w.fold", []string{"-run Streaming ./protocol/iceberg"}},
	{"LAKE", "a deleted entry keeps the bounds of its keys", "protocol/iceberg/snapshot.go",
		"return c.ID != TimestampField", "return c.ID < 0", rewriteTests},
	{"LAKE", "an erasure keeps the older snapshots", "protocol/iceberg/overwrite.go",
		"d.expire(time.Time{}, 0, 1)", "d.expire(time.Time{}, 0, maxSnapshots)", rewriteTests},
	{"LAKE", "an erasure ignores deletion.protection", lakeDir + "erase.go",
		"CheckTableDeletable(e.state)", "CheckTableDeletable(&cluster.Table{})", rewriteTests},
	{"LAKE", "an erasure does not wait for records on their way", lakeDir + "erase.go",
		"if t.status.Unread == 0 ||", "if t.status.Unread >= 0 ||", rewriteTests},
	{"LAKE", "an erasure succeeds despite a lost file", lakeDir + "erase.go",
		"case t.status.Lost > 0:", "case t.status.Lost < 0:", rewriteTests},
	{"LAKE", "a repair takes an outage for a loss", lakeDir + "rewrite.go",
		"errors.Is(err, objectstore.ErrRange)", "errors.Is(err, objectstore.ErrUnavailable)", rewriteTests},
	{"LAKE", "a repair brings back erased rows", lakeDir + "refill.go",
		"range decodeRuns(data)", "range decodeRuns(data[:0])", rewriteTests},
	{"LAKE", "an append brings back erased rows", lakeDir + "erased.go",
		"len(w.ErasedEnds) > 0", "len(w.ErasedEnds) < 0", rewriteTests},
	{"LAKE", "an append drops another key at an erased offset", lakeDir + "runs.go",
		"return id.key == r.Key", "return true", rewriteTests},
	{"LAKE", "a refill counts on rows whose commit has failed", lakeDir + "refill.go",
		"r.work.uncommitted = true", "r.work.uncommitted = false", rewriteTests},
	{"LAKE", "a repair brings back expired rows", lakeDir + "refill.go",
		"if w.Expired > 0 &&", "if w.Expired < 0 &&", rewriteTests},
	{"LAKE", "a refilled row ranks below older rows", lakeDir + "reread.go",
		"c.file.Diverged = rank.Diverged", "c.file.Diverged = 0", rewriteTests},
	{"LAKE", "an erasure removes decoded rows first", lakeDir + "erase.go",
		"t.undecoded[f.name].matches > 0", "t.undecoded[f.name].matches < 0", rewriteTests},
	{"LAKE", "a refill copies rows that were never committed", lakeDir + "refill.go",
		"row.Diverged < r.state", "0 < r.state", rewriteTests},
}
