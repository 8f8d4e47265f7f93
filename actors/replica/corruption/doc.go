// Package corruption tracks and repairs the corrupt segments of one replica. A Tracker belongs to the replica's actor,
// and learns of the log only through a View.
//
//   - Owns: the corrupt segments and their health conditions, the repair under way, the indexes being rebuilt, and the
//     checksums requested from peers.
//   - Sends: SegmentRequest to peers, MendSegment and RestoreIndex to the segment writer.
//
// # Invariants
//
//  1. One repair runs at a time, and none starts during a copy.
//  2. A peer's entries are written only if they verify, and have the expected indexes and offsets.
//  3. A segment that verifies goes out of service only if a majority of the voters agree on other content.
//  4. A condition lasts until its segment is repaired or removed.
package corruption
