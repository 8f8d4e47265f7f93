// Package wal is the write-ahead log that all Raft groups of a data directory share, and the directory's identity.
// Package segment has the groups' committed past, and package verify checks the directory of a stopped node.
// FORMAT.md describes the files of all three.
//
// The log has a single owner, the WAL writer actor. It writes in rounds: one vectored write and one
// fdatasync for everything that has queued up. Several rounds may be under way at once.
//
// # Invariants
//
//  1. When a round has ended, its records and everything before them are on disk. A failed write or sync is
//     final: the process must end.
//
//  2. Each use of a file has a new generation. A frame's CRC is seeded with the generation, the position
//     and a random number of the directory, so that nothing left over in a recycled file is taken for a
//     frame, whatever clients had stored there. Within a generation each position is written once, so
//     frames need no chaining.
//
//  3. A file's header says where the previous generation ends, and up to where this file was synced when
//     the header was written. Frames carry such a synced mark, too. Damage below one of these positions
//     makes Open fail; anything invalid beyond them is a torn tail and is cut off. A header is either valid
//     or zeros (a free file); anything else is damage.
//
//  4. Before Open returns, everything after the last synced mark is written again into a new generation and
//     synced. So are headers and directory entries that an earlier process may have left only in the page
//     cache.
//
//  5. A file is retired only when each of its entries has been released, or rewritten at the head of the
//     log; the oldest file goes first.
//
//  6. A rewritten entry never truncates the log, and yields to any other record of the same index.
//
//  7. A file that segments have claimed is not written again unless they offer it back: it is retired by a durable
//     rename, and then belongs to them. A claim and a retirement exclude each other.
//
//  8. A Location is handed out only for bytes that are synced.
//
//  9. A log that lacks its oldest or newest file, or ends before its witness, makes Open fail without a write.
//
// # Why it is like this
//
// Writes bypass the page cache where the system allows it (vfs.Direct): consumers at the tail are served from memory,
// and filling pages that nobody reads again takes a fifth of a busy broker's CPU time.
//
// A sync lasts until the device has stored everything that it was given, by anyone. So writing batches a second time
// costs the log both throughput and latency, and large ones stay where they are (share.go). Their files cannot be
// recycled until they are drained (recycle.go). Syncing blocks that were never written also commits the file system's
// journal. So a new file is filled with zeros under a load of small entries, whose files are recycled (unwritten.go),
// and otherwise only while the disk has bandwidth to spare.
//
// # Where to change what
//
//	share.go                      what segments may know of the files, and keep
//	unwritten.go, zerofill.go     which files are filled with zeros, and how
//	recycle.go                    turning drained files into spare ones
//	purge.go                      removing files that hold deleted records
//	erase.go                      zeroing deleted records in kept files
//	reserve.go                    room for starts and commands on a full disk
//	reflink.go                    replacing files that share their blocks with a copy
//	log.go, round.go, record.go   writing, and the format with its version
//	ring.go, rewrite.go, room.go  creating and retiring files
//	recover.go, replay.go         opening the log again
//	load.go                       bounding the memory of that
//	witness.go                    proving that it is complete
//	outdated.go                   retired files that a copy has brought back
//	salvage.go, correct.go        reading what is left of a corrupt log
//	aside.go, repaired.go         what a repair leaves in a data directory
//	contents.go                   reading the log of a stopped node
//	dir.go, foreign.go            the directory's identity and lock; format.json and DirVersion
//
// What the log holds is encoded by
//
//	actors/replica/command.go    the commands of a replica
//	actors/metadata/records.go   the records of the metadata log
//	actors/metadata/snapshot.go  the metadata's snapshot
package wal
