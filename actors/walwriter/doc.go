// Package walwriter is the actors around wal.Log. No other actor of a node writes or syncs the log.
//
// The writer collects WriteLog messages until its own flush, which queues behind all that are already
// there. They become one round: one write and one fdatasync. The writer never waits for the disk itself;
// disk actors do (disk.go), one for each round that may be under way. When a round and all rounds before it
// are on disk, WriteDone goes to every owner, in order, with the location of its entries.
//
//   - A round begins beside another only if it has at least as many writes. Otherwise its writes wait for more,
//     or for the other's end; there is no timer. A full round (fullRound) always begins, up to three at a time.
//
//   - A round of large writes is ordered by group (locality.go). A group's writes keep their order.
//
//   - Some operations cannot run beside rounds: beginning a new file, freeing old ones, closing. They wait
//     until no round is under way, and the log is then lent to a disk actor. A busy log does the first two in
//     one loan.
//
//   - The next file is created beside the rounds, by a disk actor of its own. Creating one may mean
//     writing all of it; while clients commit, that is background work (zerofill.go). A file that will be kept is
//     filled only for as long as the load is light. One that was drained and comes back needs next to no zeros.
//
//   - When the ring of files is nearly used up, the writer asks the groups that hold the oldest file to
//     move on (ReleaseLog, through the View). On a saturated disk it asks idle groups sooner, so that files are
//     recycled instead of created.
//
//   - DiskState tells the broker when the disk is full.
//
//   - The scheduler of background work is told how long each round took.
//
// # Invariants
//
//  1. WriteDone is sent only after the round of its write has ended. Rounds end in the order in which they
//     began.
//  2. A disk error ends the process; nothing is answered after it.
//  3. At most one spare file is being created, and a round that needs it waits for it, but not for a pause in its
//     filling. No zeros are written to a file once the log has it.
//  4. The writer does not touch the log while it is lent.
package walwriter
