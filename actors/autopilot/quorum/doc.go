// Package quorum has the rule for whether a Raft group accepts writes without some nodes. It imports nothing of the
// project, so that nodes and the command line share it.
//
// # Invariants
//
//  1. Only in-sync replicas count: a majority that needs a lagging replica stalls writes.
//  2. During a membership change, the old and the new voters each need a majority.
//  3. Losing more nodes never improves an outcome.
package quorum
