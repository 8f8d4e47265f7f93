package main

var readTests = []string{"-count=1 -run TestCache|Defragment|DrainOverlaps ./wal/segment"}

// readMutants are faults in the fetch cache and in defragmentation.
var readMutants = []mutant{
	{"READ", "the cache serves batches of a replaced log", "wal/segment/cache.go", " || batch.Whole(b) != want.crc", "", readTests},
	{"READ", "a slab is reused under a response", "wal/segment/cache.go", "!s.lent && ", "", readTests},
	{"READ", "a drain awaits each read", "wal/segment/drain.go", "readsAtOnce = 16", "readsAtOnce = 1", readTests},
	{"READ", "a corrupt batch is defragmented", "wal/segment/drain.go", "!batch.Intact(b[have:])", "false", readTests},
	{"READ", "defragmentation deletes the batches of an unknown group", "wal/segment/defragment.go",
		" && !c.holders.pinned(file.Gen)", "", readTests},
	{"READ", "defragmentation deletes its files early", "wal/segment/defragment.go", "len(d.todo) > 0", "len(d.todo) > 1", readTests},
}
