// Package tier records which objects hold the old part of a partition's log. The State is part of a replica's
// checkpoint, and changes only by commands in the partition's Raft log. The package does no I/O.
//
// A row is an entry of State.Objects. It describes a segment object, which holds batches, or a page, which lists further
// rows. A State must stay small, so runs of Fanout rows are folded into pages (package remote), and runs of pages into
// pages of the next level. The first row is unfolded again when it is a page, so that retention sees single objects.
// With 100,000 objects a State has at most about 120 rows, or 30 KB.
//
// # Invariants
//
//  1. A State is never changed, only replaced.
//  2. Objects has no gaps, begins at or below the log start offset and ends at End. LocalStart is at most End.
//  3. Seq, Generation, and within a tier generation End and LocalStart, never decrease. So an object that is Expired
//     in a committed State is expired in all later ones, and even a deposed leader may rely on that.
//  4. A Change takes effect once: applying it to a later State does nothing.
//  5. All objects below a page are in the page's directory.
package tier
