package main

const lakeDir = "actors/objectstore/table/"

var lakeTests = []string{"-count=1 -run Table|^TestStaleCommit|^TestLostDataFile|^TestUnreadableSnapshot ./actors/actortest"}

var entryTests = []string{"-run OverwritingAnEntry ./protocol/iceberg"}

// lakeMutants lose, repeat or invent the rows of Iceberg tables.
var lakeMutants = []mutant{
	{"LAKE", "a commit for another version is applied", "actors/metadata/tables.go",
		" || have.Version != commits[i].Version)", ")", lakeTests},
	{"LAKE", "a commit replaces the table that was attached meanwhile", "actors/metadata/tables.go",
		"changed || have.ID() != next.ID()", "changed || have == next", lakeTests},
	{"LAKE", "an attached table skips records of an unrelated log", lakeDir + "placement.go",
		"at.CRC != 0 && lastingCRC(h) == at.CRC", "at.CRC != 0", lakeTests},
	{"LAKE", "a topic is deleted before its table has caught up", lakeDir + "drain.go",
		"len(behind) == 0 ||", "len(behind) >= 0 ||", lakeTests},
	{"LAKE", "a restored cluster publishes unasked", "actors/cluster/table_catalog.go",
		"return im.Origin != nil", "return false", []string{"-run PublishingPaused ./actors/cluster"}},
	{"LAKE", "a paused cluster publishes", lakeDir + "publish_plan.go", "if !plan.paused {", "if im != nil {", lakeTests},
	{"LAKE", "the permission to take over an entry lasts", lakeDir + "publish.go", "if entry.TakeOver {", "if false {", lakeTests},
	{"LAKE", "an outside catalog keeps expired rows", lakeDir + "publish.go", " && !d.publication.overdue", "", lakeTests},
	{"LAKE", "a copy takes over an entry unasked", "protocol/iceberg/rest.go",
		"case !o.at(t.Location()) && !p.TakeOver:", "case false:", entryTests},
	{"LAKE", "another table's entry is dropped", "protocol/iceberg/rest_entry.go", " && s.outside.at(location)", "", entryTests},
	{"LAKE", "a drop lets the catalog purge", "protocol/iceberg/rest_entry.go", `+"?purgeRequested=false"`, "", entryTests},
	{"LAKE", "retention does not wait for a table", "actors/replica/retention.go",
		"start > max(needed, v.log.start) && !v.diskFull", "start < 0 && !v.diskFull", nil},
	{"LAKE", "compaction does not wait for a table", "actors/replica/clean.go",
		"kafka.Offset(s.NextOffset) > needed || ", "needed < 0 || ", nil},
	{"LAKE", "aborted records become rows", lakeDir + "convert.go",
		"aborted := filter.Aborted(&h, raw)", "aborted := false", nil},
	{"LAKE", "a batch is read from its start after a full file", lakeDir + "convert.go",
		"case r.Offset < c.position.Next:", "case r.Offset < 0:", nil},
	{"LAKE", "the sweep keeps only the current snapshot", lakeDir + "sweep.go",
		"t.Names(func(name string)", "t.CurrentNames(func(name string)", nil},
	{"LAKE", "the sweep takes an unreadable manifest for an empty one", lakeDir + "sweep.go",
		"named[name] = true }); err != nil {", "named[name] = true }); err != nil && t == nil {", lakeTests},
	{"LAKE", "the sweep deletes files of the next version", lakeDir + "sweep.go",
		" || f.version > d.table.Version }", " }", lakeTests},
	{"LAKE", "a drop deletes the next generation too", lakeDir + "sweep.go",
		"f.generation >= d.table.Generation", "f.generation > d.table.Generation", lakeTests},
	{"LAKE", "two files with the same partition are committed", lakeDir + "append.go",
		"if overlaps(moved, w.Progress.Positions) {", "if overlaps(nil, w.Progress.Positions) {", []string{"./" + lakeDir}},
	{"LAKE", "files found unused before a takeover are deleted after it", lakeDir + "sweep.go",
		"Fence().Era() != d.era {", "Fence().Era() < d.era {", lakeTests},
	{"LAKE", "a deposed leader moves a position back", lakeDir + "cursor.go",
		"case barrier.Reason != kerror.None:", "case barrier == nil:", lakeTests},
	{"LAKE", "equal epochs of two copies count as one history", lakeDir + "cursor.go",
		"crc != 0 && crc != c.position.CRC {", "crc > c.position.CRC && crc < c.position.CRC {", lakeTests},
	{"LAKE", "an incomplete copy is adopted", lakeDir + "directory.go",
		`if err == nil && missing != "" {`, `if err == nil && missing == "/" {`, lakeTests},
	{"LAKE", "an outage of the registry makes rows bad", lakeDir + "lookup.go",
		"		case err != nil:\n			l.outage =", "		case err != nil && e != nil:\n			l.outage =", lakeTests},
}
