package main

import "slices"

var sharingTests = []string{"-count=1 -failfast -run Shar|Drain|Space|Purge|Deleted|FullDisk|Records|Locat|Claimed ./wal ./wal/segment"}

// storageMutants lose batches that segments have in the log's files, or keep space that they should give back.
var storageMutants = []mutant{
	{"STORE", "a claimed file is recycled", "wal/ring.go",
		"if !f.shared.state.CompareAndSwap(unclaimed, recycled) {", "if f.shared.state.Swap(recycled) < 0 {", sharingTests},
	{"STORE", "a file that has left the ring can be claimed", "wal/share.go",
		"(unclaimed, claimed) || f.Claimed() }", "(unclaimed, claimed) || f.Gen > 0 }", sharingTests},
	{"STORE", "a start does not claim the files that segments refer to", "wal/segment/share.go",
		"referred.first <= f.Gen && f.Gen <= referred.last {", "referred.first > referred.last {", sharingTests},
	{"STORE", "entries of the tail keep a location that may not be durable", "wal/recover.go",
		"; !at.less(place{l.Newest(), l.head}) {", "; at.Gen == 0 {", sharingTests},
	{"STORE", "a replaced entry gets the location of the old one", "raftnode/node.go",
		"ok && have.Term == e.Term && at.File != nil {", "ok && have.Term > 0 && at.File != nil {",
		[]string{"-count=1 ./raftnode"}},
	{"STORE", "the journal is not synced", "wal/segment/journal.go",
		"s.log.Options.Salt, s.log.Options.NoSync", "s.log.Options.Salt, true", sharingTests},
	{"STORE", "a fold does not sync the references", "wal/segment/segment_files.go",
		"[]vfs.File{p.log, p.idx, p.txn, p.ref}", "[]vfs.File{p.log, p.idx, p.txn}", sharingTests},
	{"STORE", "records are dropped although no manifest covers them", "wal/segment/segment_round.go",
		"return p != nil && p.state.pending() != nil\n", "return p != nil && p.id == 0\n", sharingTests},
	{"STORE", "merged records lack the older rows", "wal/segment/journal.go",
		"encodeRecord(&p.state, p.state.pending().pending)", "encodeRecord(&p.state, s.runs)", sharingTests},
	{"STORE", "a drain does not sync its copies", "wal/segment/drain.go",
		"vfs.SyncAll(s.fs, written); err", "vfs.SyncAll(s.fs, nil); err", sharingTests},
	{"STORE", "a drain passes over a damaged reference", "wal/segment/drain.go",
		"if refs.damage != nil {", "if refs.damage != nil && i < 0 {", sharingTests},
	{"STORE", "shared files are deleted while a manifest is damaged", "wal/segment/collect.go",
		"s.log == nil || len(s.unknown) > 0 {", "s.log == nil {", sharingTests},
	{"STORE", "shared files are deleted while a manifest is missing", "wal/segment/open.go",
		"		s.findLost()\n", "", sharingTests},
	{"STORE", "a repaired batch is still read from its shared file", "wal/segment/mend.go",
		"found && at < refs.rows {", "found && at < 0 {", sharingTests},
	{"STORE", "dead space is never drained", "wal/segment/collect.go",
		"excess > 0 && f.live", "excess > 1<<60 && f.live", sharingTests},
	{"STORE", "a drain cannot use the reserve", "wal/segment/drain.go",
		"errors.Is(err, syscall.ENOSPC) && !s.borrowed {", "errors.Is(err, syscall.ENOSPC) && s.borrowed {", sharingTests},
	{"STORE", "a purge recycles the log's files", "wal/ring.go",
		"|| purged {", "|| purged && f.size < 0 {", sharingTests},
	{"STORE", "batches are shared below feature level 3", "wal/segment/share.go",
		"s.log != nil && s.log.Enabled() }", "s.log != nil }", sharingTests},
}

func init() { mutants = slices.Concat(mutants, storageMutants) }
