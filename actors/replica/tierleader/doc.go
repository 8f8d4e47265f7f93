// Package tierleader decides what the leader of a tiered partition uploads, deletes locally and adopts. It neither
// changes a log nor sends a message: the replica describes its log in a Plan, and carries out the actions that the
// Leader adds to it. Package tiering does the tasks.
//
// A Leader owns the task under way, the time of the next round, the progress of an adoption, and the partition's metrics
// and health conditions. It lasts for one term; what must last longer is in the log (tier.State).
//
// # Invariants
//
//  1. At most one task is under way. After a failure, it is tried again in the next round.
//  2. A segment is uploaded only when all its transactions have ended, and their markers are in segments.
//  3. The local start passes a local segment only after its object was read back, or if adoption replaces it.
//  4. An adoption proposes objects and producers before it moves the log end, so that the next leader can finish it.
//     From then until its last transaction marker, the log says that markers are due.
package tierleader
