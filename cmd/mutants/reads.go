package main

var readTests = []string{"-count=1 -run TestCache|Defragment|DrainOverlaps ./wal/segment"}

var recycleTests = []string{"-count=1 -run Recycl ./wal ./wal/segment"}

// readMutants are faults in the fetch cache and in defragmentation.
var readMutants = []mutant{
	{"READ", "the cache serves batches of a replaced log", "wal/segment/cache.go", " || batch.Whole(b) != want.crc", "", readTests},
	{"READ", "a slab is reused under a response", "wal/segment/cache.go", "!s.lent && ", "", readTests},
	{"READ", "a drain awaits each read", "wal/segment/drain.go", "readsAtOnce = 16", "readsAtOnce = 1", readTests},
	{"READ", "a corrupt batch is defragmented", "wal/segment/drain.go", "!batch.Intact(b[have:])", "false", readTests},
	{"READ", "defragmentation deletes the batches of an unknown group", "wal/segment/defragment.go",
		" && !c.holders.pinned(file.Gen)", "", readTests},
	{"READ", "defragmentation deletes its files early", "wal/segment/defragment.go", "len(d.todo) > 0", "len(d.todo) > 1", readTests},
	{"READ", "a file is recycled under a reader", "wal/vfs/reuse.go", " || !l.Exclusive()", " || l == nil", recycleTests},
	{"READ", "a file is recycled under a socket", "wal/vfs/reuse.go", " || InUse(f)", "", recycleTests},
	{"READ", "a backup's hard link is recycled", "wal/segment/recycle.go", " || !onlyName(s.fs, name)", "", recycleTests},
	{"READ", "a late reader opens a recycled file", "wal/segment/recycle.go", "f.Revoke()", "", recycleTests},
	{"READ", "a recycled file changes under its kept name", "wal/recycle.go", "changed\n\t\terr = s.fs.SyncDir(s.dir)", "changed", recycleTests},
	{"READ", "a file that waits to be recycled escapes a purge", "wal/segment/purge.go", "s.mayHoldDeleted(gen, begun)", "false", recycleTests},
	{"READ", "a file that awaits erasure is recycled", "wal/segment/recycle.go",
		"s.mayHoldDeleted(f.Gen, s.purge.due) || ", "", recycleTests},
	{"READ", "a deleted topic's space is held for recycling", "wal/segment/recycle.go",
		" || s.mayHoldDeleted(f.Gen, s.purge.deletedGroups)", "", recycleTests},
	{"READ", "a purge begins beside a recycling", "wal/purge.go", " || l.recycling", "", recycleTests},
	{"READ", "a file is recycled during a purge", "wal/recycle.go", "!l.sharing.Purging()", "true", recycleTests},
	{"READ", "a restart leaves old records in a recycled file", "wal/segment/recycle.go", "(recent || ", "(recent && !recent || ", recycleTests},
	{"READ", "a second restart forgets a recycled file", "wal/segment/recycle.go", " || s.purge.tails.contain(f.Gen)", "", recycleTests},
	{"READ", "a purge that waits for a recycling is forgotten", "wal/purge.go", "upTo != s.purged.Load() || ", "", recycleTests},
	{"READ", "repair takes a recycled file for a kept one", "wal/salvage.go", "; !free {", "; !free || free {", recycleTests},
	{"READ", "repair takes the oldest file for a recycled one", "wal/salvage.go", "f.Gen < oldest", "f.Gen <= oldest", recycleTests},
}
