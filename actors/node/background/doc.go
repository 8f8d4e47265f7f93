// Package background is a node's one scheduler for the disk and CPU work that no producer waits for. Work is done in
// small pieces; after each, its owner calls actors.Node.Pace and pauses for as long as that says.
//
// The WAL writer reports each commit of records. A commit passes through several threads and the disk, so it is slow when either
// is overloaded. While clients commit, one rate applies to each class. It halves when the slowest commit of a
// period took much longer than it does without background work, and grows otherwise. Classes that need no disk have
// a rate of their own, which only longer delays halve.
//
// That keeps latency low, but only down to each class's floor. If even the average commit is slow, or producers wait for
// the segment writer, the disk is saturated, and a second limit cuts into the floors. Work that would otherwise never end keeps
// up with producers until commits are slower still, and the disk is overloaded; replica copies then keep half of that rate.
// A disk request counts as RequestBytes.
//
// # The contract for long work
//
// Each TaskKind keeps its progress across restarts and elections, has a bounded number of Workers, times out only when
// nothing moves, costs in proportion to what changed, is paced here, and reports to Tasks.
//
// # Invariants
//
//  1. No class exceeds its ceiling, apart from a burst. While nobody commits, nothing else slows it, except that the scrub
//     yields to work that somebody waits for, and compaction to replica copies.
//  2. No class falls below its floor unless the disk is saturated, and none ever falls below minRate, apart from a short
//     pause every few seconds that measures the baseline.
//  3. While clients commit, a vital class, which restores redundancy or frees space, has at least the floor of every
//     other active class that uses the disk.
//  4. The scheduler has no clock, timer or goroutine: its answers depend only on the calls so far.
//
// # Where to change what
//
//	class.go      the classes, with their floors and ceilings
//	feedback.go   the shared rates
//	disk_limit.go the limit on a saturated disk
//	tasks.go      progress, rates and time left
//	workers.go    fan-out by cores and memory
//	scheduler.go  pauses and sizes of pieces
//	bucket.go     the token bucket, which also serves operators' throttles, tiered reads and links
package background
