// Package segment stores the committed past of all Raft groups of a data directory. Segments belongs to the segment
// writer; a SegmentReader may work beside it. The files are described in FORMAT.md of package wal.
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
//  5. Compaction (clean.go, keymap.go) reads sealed segments and writes new ones; Replace puts these into
//     force with one manifest. A record is removed only if the compacted range has a newer committed record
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
//  8. Every read of a segment verifies row and batch. Mend (scrub.go) repairs in place, and replaces only
//     what does not verify, or what most replicas have differently. OpenSegments reports damage to a
//     group's segments (Damaged) without changing them.
//
//  9. Large files of removed segments, and directories of deleted groups, are renamed at once and deleted
//     in pieces (leaving.go), by this process or the next. No manifest that can reappear after a crash
//     names them. A reader that still has such a file open may find it short, which is not damage. A file
//     with another hard link, such as a backup, is never cut.
//
// # Where to change what
//
//	segment_types.go              what the actors know of segments
//	segment.go, segment_round.go  opening and appending; the rows of .idx files
//	manifest.go                   manifest and copy
//	reader.go, scan.go            reading
//	copy.go, held.go              copies for and from peers
//	txn.go                        the rows of .txn files
//	offline.go                    what package verify needs
//	actors/replica/state.go       a replica's state in its manifest
//
// Files .idx and .txn have no version of their own: a new form of theirs needs a new manifestVersion.
package segment
