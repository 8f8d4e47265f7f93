// Package wal stores everything in a data directory: one write-ahead log shared by all Raft groups, and the
// segments that hold the groups' committed past. FORMAT.md describes the file formats.
//
// The log has a single owner, the WAL writer actor. It writes in rounds: one vectored write and one
// fdatasync for everything that has queued up. Several rounds may be under way at once. The segments belong
// to the segment writer; a SegmentReader may work beside it.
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
//  7. Segments contain only committed entries and are never truncated below their manifest. The manifest
//     does not cover data that is still being copied from a peer. The file that records the progress of
//     such a copy (held.go) is durably removed before the copied files are overwritten.
//
//  8. A segment's index (.idx) is derived from its batches. OpenSegments rebuilds a missing or damaged one
//     (reindex.go). On a node of a cluster it does so for compacted segments only (OpenSegmentsToMend); the
//     others are repaired from a peer, or rebuilt by the running node if no peer has the same segment. Rows
//     that still verify must match their batches.
//
//  9. A segment's .txn file has exactly one row for each of its abort markers from IndexedFrom on. It is
//     derived from the segment's batches and the transactions that were open when the segment began. A row
//     never puts the start of its transaction after the first batch that is left of it, nor the last stable
//     offset too high.
//
//  10. A read returns all .txn rows that it needs, or an error. OpenSegments only detects a damaged .txn
//     file; the running node rebuilds it (txn_restore.go), since that may mean reading far back, and only
//     reads that need the file have to wait. Rows never come from a newer manifest than the batches read
//     with them: compaction also drops the rows of what it removes.
//
//  11. Compaction (clean.go, keymap.go) reads sealed segments and writes new ones; Replace puts these into
//     force with one manifest. A record is removed only if the compacted range has a newer committed record
//     with the same key. The range ends before the first open transaction, since read_committed consumers
//     see no further.
//
//  12. A tombstone is removed delete.retention.ms after a compaction first saw it, and a commit marker
//     equally long, but at least markerRest, after a compaction first found no records of its transaction
//     (clean_marker.go). A replica that has copied only part of the log before such a removal must start
//     its copy again (GoneTo).
//
//  13. The log start offset may pass segments while they are being compacted. The first new segment may
//     then begin below it, but no segment lies wholly below it.
//
//  14. Every read of a segment verifies row and batch. Mend (scrub.go) repairs in place, and replaces only
//     what does not verify, or what most replicas have differently. OpenSegments reports damage to a
//     group's segments (Damaged) without changing them.
//
//  15. Large files of removed segments, and directories of deleted groups, are renamed at once and deleted
//     in pieces (leaving.go), by this process or the next. No manifest that can reappear after a crash
//     names them. A reader that still has such a file open may find it short, which is not damage. A file
//     with another hard link, such as a backup, is never cut.
//
// # Measurements behind the design
//
// Two CPUs, and a disk that takes 300 MB/s.
//
// Log and segments bypass the page cache where the system allows it (vfs.Direct). With the Java producer
// that gives 25 % more throughput for a sixth less CPU time: filling fresh pages that nobody reads again
// took a fifth of the broker's time. It also makes each fdatasync of the log some 10 µs shorter. Consumers
// at the tail are served from memory.
//
// Every batch is written twice, to the log and to a segment. That halves the throughput of large batches
// when the disk is the limit. Segments that referred to places in the log's files would save the second
// write, but these files could not be recycled, and syncing blocks that were never written costs ext4 a
// journal commit. With batches of 16 KB and 6 partitions:
//
//	120 MB/s   as it is
//	 77 MB/s   with new log files each time
//	200 MB/s   with recycled files and no second write, which only a log that may lose data can have
//
// On a faster disk, a loop of nothing but direct writes of 640 KB and syncs made 620 MB/s in a recycled file,
// 400 MB/s in a new one, and 300 MB/s in both. The broker took 190 to 290 MB/s there.
//
// The second write could also wait. With segments that went to the page cache and were synced every 256 MB,
// the same load got 10 % more, and 35 % more with 1 GB. But the log would have to keep as much, which a start
// after a crash has to read, and filling pages takes a sixth more CPU time.
//
// A sync of the log lasts until the device has stored everything that it was given, by anyone: 1 ms alone,
// 5 to 20 ms beside segments that are written at full speed. At 4,000 batches of 16 KB a second, this makes
// 1 % of all responses take 28 ms. Pausing between the pieces of a segment, so that segments are written at
// twice the pace of the log, reduced that to 18 ms. But near the disk's limit the segments fell behind, the
// log's files filled up, and their remaining entries had to be rewritten: producers waited for 300 ms,
// whatever rule decided when not to pause. Pieces of 256 KB instead of 1 MB ended the same way.
//
// # Where to change what
//
//	log.go, round.go, ring.go, record.go   the log
//	recover.go                             opening it again
//	segment_types.go                       what the actors know of segments
//	segment.go, held.go, reader.go         segments, copies from peers, reading
//	dir.go                                 the directory's identity and lock
//	verify.go, verify_*.go                 checking the directory of a stopped node
//	inspect.go                             the same for `chronik-server recover`
//	dump.go, walk.go, export.go            listing what it holds of a partition
//
// To change the format of a file, change FORMAT.md and:
//
//	record.go                    the log, and the version in its file headers
//	manifest.go                  manifest and copy, and manifestVersion (segment.go)
//	segment.go                   .idx: row
//	txn.go                       .txn: AbortedTxn
//	dir.go                       format.json, and DirVersion
//	actors/replica/state.go      a replica's state in its manifest
//	actors/replica/command.go    the commands of a replica in the log
//	actors/metadata/records.go   the records of the metadata log
//	actors/metadata/snapshot.go  the metadata's snapshot
//
// Files .idx and .txn have no version of their own: a new form of theirs needs a new manifestVersion.
package wal
