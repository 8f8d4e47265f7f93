// Package segmentio is the actors around segments:
//
//   - The writer receives WriteSegment and replies SegmentWritten, in order, once everything is synced.
//     It tries the journal first, and gives the rest to the groups' own files. Only the writer changes manifests.
//
//   - The readers receive ReadCold and FindTimestamp and reply ColdRead and TimestampFound. ColdRead also
//     names the aborted transactions that the plan's .txn files (ColdRange.Txns) have for its batches. Data
//     that does not verify is an error, never a result. Batches are verified in a buffer of their own, or in a
//     mapping (invariant 15 of package segment). Each reader has a prefetcher, which fills the page cache.
//
//   - The copy server receives ReadEntries and sends peers SegmentChunk. It has readers of its own, and reserves each
//     piece from Usage.CopiesUnsent before it is read.
//
//   - The cleaner receives CleanSegments and gives each log to one of its compactors, with memory for its keys. The
//     writer puts the result into force in parts (ReplaceSegments), and the replica gets SegmentsCleaned for each.
//     One compactor takes only small and internal logs.
//
//   - The scrubber reads all segments, at a rate that follows from their size (scrubber_progress.go); the writer saves
//     its cursor and findings (scrubber_recheck.go). It sends the replicas SegmentScrubbed with a checksum, or
//     SegmentDamaged. Readers and the cleaner also report damage that they find. The replica then has the
//     writer repair it (MendSegment, SegmentMended).
//
//   - The cacher gets the writer's batches, and owns the cache that the readers consult first.
//
//   - The freer deletes the files of removed segments.
//
// The writer also rebuilds damaged indexes (RestoreIndex, IndexRestored; restore.go), in pieces of a megabyte
// between its rounds. Likewise it gives back the space of the log's kept files (collect.go), paced and for at most
// a quarter of the time while clients write, and without a pause when that is urgent. With nothing else to do, it
// defragments them (defragment.go).
//
// # Invariants
//
//  1. A full disk (ENOSPC) while moving entries to segments is reported, not fatal: nothing was promised
//     yet, and the WAL still has the entries. Any other error ends the process.
//
//  2. A reader's result does not depend on earlier messages; only its pace does.
//
//  3. Data copied from a peer (Hold) is confirmed only when the node's pace, or the operator's throttle
//     (KIP-73), allows more. A copy has one write under way, so delaying the reply sets the pace.
//     The leader's throttle travels with the data, as a pause that the copying side keeps: it
//     counts what was really sent, and nothing waits at the leader.
//
//  4. Copies give way to the logs of both nodes: package background sets their pace and piece size. An
//     operator's throttle is kept to as it is.
//
//  5. Compactions and scrubbing give way likewise. Compactions leave most of the disk's last GiB to the log.
//
//  6. Only the freer deletes removed segments, and slowly (free.go): it waits for 5 s, then frees 200 MB/s,
//     and after 10 s more if the device allows.
//     While less than 2 GiB are free, it deletes whole files without a pause. It does not pause either while it is
//     behind with kept files. It never ends the process.
//
//  7. A group has at most one running compaction, and all key maps together stay within their memory.
package segmentio
