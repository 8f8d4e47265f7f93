// Package segment stores the committed entries of all Raft groups of a data directory. Segments belongs to the segment
// writer; a SegmentReader may work beside it. The files are described in FORMAT.md of package wal.
//
// A segment is one range of bytes, the same on all replicas. Each of its batches is in its own .log file, or in a
// shared file: one that the write-ahead log has written and keeps. A flush that writes no batch need not touch the
// group's files either: its rows go to the journal, and are pending until a later flush folds them into the files.
//
// A row is a fixed-size entry of an index file. A kept file is a shared file that the log has retired. Shared files are
// identified by their file generation (gen), the log's sequence number; it is unrelated to the segment generation, which
// tells rewrites of a segment apart.
//
// # Invariants
//
//  1. Segments contain only committed entries and are never truncated below their manifest. The manifest
//     does not cover data that is still being copied from a peer. The file that records the progress of
//     such a copy (held.go) is durably removed before the copied files are overwritten.
//
//  2. A segment's index (.idx) is derived from its batches. OpenSegments rebuilds a missing or damaged one
//     (reindex.go). On a node of a cluster it does so for compacted segments only (OpenSegmentsToMend); the
//     others are repaired from a peer, or rebuilt by the running node if no peer has the same segment. Rows
//     that still verify must match their batches.
//
//  3. A segment's .txn file has exactly one row for each of its abort markers from IndexedFrom on. It is
//     derived from the segment's batches and the transactions that were open when the segment began. A row
//     never puts the start of its transaction after the first batch that is left of it, nor the last stable
//     offset too high.
//
//  4. A read returns all .txn rows that it needs, or an error. OpenSegments only detects a damaged .txn
//     file; the running node rebuilds it (txn_restore.go), since that may mean reading far back, and only
//     reads that need the file have to wait. Rows never come from a newer manifest than the batches read
//     with them: compaction also drops the rows of what it removes.
//
//  5. Compaction (clean.go, keymap.go) reads sealed segments and writes new ones; Replace installs these
//     in parts, oldest first, each with one manifest. A resumed compaction never goes beyond the end of the interrupted one.
//     A record is removed only if the compacted range has a newer committed record
//     with the same key. The range ends before the first open transaction, since read_committed consumers
//     see no further.
//
//  6. A tombstone is removed delete.retention.ms after a compaction first saw it, and a commit marker
//     equally long, but at least markerRest, after a compaction first found no records of its transaction
//     (clean_marker.go). A replica that has copied only part of the log before such a removal must start
//     its copy again (GoneTo).
//
//  7. The log start offset may pass segments while they are being compacted. The first new segment may
//     then begin below it, but no segment lies wholly below it.
//
//  8. Every read from a file verifies row and batch. Mend (mend.go) repairs in place, and replaces only
//     what does not verify, or what most replicas have differently. OpenSegments reports damage to a
//     group's segments (Damaged) without changing them.
//
//  9. Large files of removed segments, and directories of deleted groups, are renamed at once and deleted
//     in pieces (leaving.go), by this process or the next. No manifest that can reappear after a crash
//     names them. A reader that still has such a file open may find it short, which is not damage. A file
//     with another hard link, such as a backup, is never cut.
//
//  10. A group's state is its manifest, continued by its records in the journal. A manifest covers no pending row, and
//     records are dropped only when a durable manifest covers them, or the group's directory is durably gone.
//
//  11. A batch is in the shared file that its reference names for as long as that exists, and otherwise at its position
//     in the .log file. So a shared file is deleted only if no span of any segment covers it, or after a drain has
//     synced all its batches there; and not at all if it may have batches of a group whose manifest is damaged.
//
// 12. Only files in the log's ring get new references, and a segment's references never go back to an older file.
//
//  13. Apart from the cache, every reader gets a segment's bytes from groupFiles.batches, and verifies them against the
//     index. So a wrong or lost reference is damage that is found, and a repair writes the batch to the .log file and
//     erases the reference.
//
//  14. The dead bytes in kept files are bounded by a fixed amount plus a share of all segments' bytes (collect.go), and
//     no file keeps deleted records for long (purge.go, erase.go).
//
//  15. Nothing changes a batch that was returned in a mapping, not even in a socket's queue, except a repair that a majority
//     of replicas forces (Mend.Other). A kept file whose pages are in use is drained instead of erased, and any such file
//     is emptied at once instead of in pieces (mappings.go). Pages that no socket has yet then fault. The kernel may also
//     reclaim those; what it reads again is not verified again.
//
//  16. The cache returns a batch only if it matches its row. A slab that a reader has had is freed, but never reused.
//
//  17. A segment's time summary may lack blocks at its end, but matches the index: it is stored in the manifest that
//     covers its rows, and dropped before a repair changes them.
//
//  18. A drained file goes back to the log only if it has no other name, reader or mapping. It is deleted instead when a
//     purge covers it, and a start notes the tails of recycled files for the next purge (recycle.go).
//
// # Where to change what
//
//	share.go, placement.go        which batches stay in shared files, and how a segment remembers them
//	ref.go, batches.go            the rows of .ref files; reading batches wherever they are
//	journal.go, pending.go        the journal and its rows
//	collect.go, drain.go          reclaiming the space of shared files
//	defragment.go                 draining those whose batches are scattered
//	recycle.go                    offering drained files to the log
//	purge.go, erase.go            erasing deleted records from them
//	purge_files.go                which of them a removed segment may be in
//	clean_job.go, clean_parts.go  bounding, splitting and resuming a compaction
//	scrub.go, scrub_cursor.go     verifying segments, and how far that has come
//	cost.go                       counting the disk work of background steps
//	holders.go                    which of them a corrupt manifest may name
//	outdated.go                   deleting retired log files that a copy has brought back
//	lost.go                       telling lost shared files from drained ones
//	catalog.go                    what the writer publishes for readers
//	segment_types.go              what the actors know of segments
//	segment.go, segment_round.go  appending
//	segment_store.go              overlapping the writes and syncs of a round
//	open.go, row.go               opening; the rows of .idx files
//	manifest.go                   manifest and copy
//	reader.go, scan.go            reading
//	time_search.go                searching by timestamp
//	time_summary.go               which rows such a search may skip
//	window.go, prefetch.go        reading rows and batches ahead
//	mappings.go                   reading batches without a copy
//	cache.go                      keeping recent batches in memory
//	streams.go                    what readers remember of sequential reads
//	copy.go, held.go              copies for and from peers
//	txn.go                        the rows of .txn files
//	rebuild.go, aside.go          writing a repaired group; moving an unexplained one away
//	offline.go                    what package verify needs
//	actors/replica/state.go       a replica's state in its manifest
//
// Files .idx, .ref and .txn have no version of their own: a new form of theirs needs a new manifestVersion.
package segment
