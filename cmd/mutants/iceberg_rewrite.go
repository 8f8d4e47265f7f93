package main

var rewriteTests = []string{"-count=1 -run ^TestTableErase|^TestTableRepair|^TestTableRefill|^TestTableRewrites ./actors/objectstore/table/simtest"}

// rewriteMutants keep rows that were to be erased, or have a repair lose or repeat rows.
var rewriteMutants = []mutant{
	{"TABLE", "an append rewrites the head manifest", "protocol/iceberg/snapshot.go",
		"write = w.extend", "write = w.fold", []string{"-run Streaming ./protocol/iceberg"}},
	{"TABLE", "a deleted entry keeps the bounds of its keys", "protocol/iceberg/snapshot.go",
		"return c.ID != TimestampField", "return c.ID < 0", rewriteTests},
	{"TABLE", "an erasure keeps the older snapshots", "protocol/iceberg/overwrite.go",
		"d.expire(time.Time{}, 0, 1)", "d.expire(time.Time{}, 0, maxSnapshots)", rewriteTests},
	{"TABLE", "an erasure ignores deletion.protection", icebergDir + "erase.go",
		"CheckTableDeletable(e.state)", "CheckTableDeletable(&cluster.Table{})", rewriteTests},
	{"TABLE", "an erasure does not wait for records on their way", icebergDir + "erase.go",
		"if t.status.Unread == 0 ||", "if t.status.Unread >= 0 ||", rewriteTests},
	{"TABLE", "an erasure succeeds despite a lost file", icebergDir + "erase.go",
		"case t.status.Lost > 0:", "case t.status.Lost < 0:", rewriteTests},
	{"TABLE", "a repair takes an outage for a loss", icebergDir + "rewrite.go",
		"errors.Is(err, objectstore.ErrRange)", "errors.Is(err, objectstore.ErrUnavailable)", rewriteTests},
	{"TABLE", "a repair brings back erased rows", icebergDir + "refill.go",
		"range decodeRuns(data)", "range decodeRuns(data[:0])", rewriteTests},
	{"TABLE", "an append brings back erased rows", icebergDir + "erased.go",
		"len(w.ErasedEnds) > 0", "len(w.ErasedEnds) < 0", rewriteTests},
	{"TABLE", "an append drops another key at an erased offset", icebergDir + "runs.go",
		"return id.key == r.Key", "return true", rewriteTests},
	{"TABLE", "a refill counts on rows whose commit has failed", icebergDir + "refill.go",
		"r.work.uncommitted = true", "r.work.uncommitted = false", rewriteTests},
	{"TABLE", "a repair brings back expired rows", icebergDir + "refill.go",
		"if w.Expired > 0 &&", "if w.Expired < 0 &&", rewriteTests},
	{"TABLE", "a refilled row ranks below older rows", icebergDir + "reread.go",
		"c.file.Diverged = rank.Diverged", "c.file.Diverged = 0", rewriteTests},
	{"TABLE", "an erasure removes decoded rows first", icebergDir + "erase.go",
		"t.undecoded[f.name].matches > 0", "t.undecoded[f.name].matches < 0", rewriteTests},
	{"TABLE", "a refill copies rows that were never committed", icebergDir + "refill.go",
		"row.Diverged < r.state", "0 < r.state", rewriteTests},
}
