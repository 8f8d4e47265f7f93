// Package placement decides where replicas, preferred leaders and metadata voters should be. The autopilot, topic
// creation and the cluster commands all use it. It does no I/O and has no clock: a cluster always gets the same plan.
//
// Plan first repairs: it replaces replicas on dead and removed nodes, relieves full nodes, and spreads over racks.
// Then it balances by local search over a list of goals.
//
// Invariants:
//
//  1. A plan adds replicas only to nodes that are up, accept replicas and have room. Space that a change frees is
//     not reused in the same plan, so any subset of the changes fits.
//  2. Only replacing a replica that has to go can make a partition's racks less diverse.
//  3. A partition that is pinned or being reassigned changes only if one of its nodes is dead or being removed.
//  4. A balancing step lowers the cost of one goal and raises that of no earlier goal, so the search ends.
//
// Files:
//
//	cluster.go   input and output
//	plan.go      Plan, and when balancing has to wait
//	layout.go    the working state
//	room.go      limits of disks and memory
//	repair.go    the choice of a node for a replica; healing, draining, relief, racks
//	goals.go     what "even" means, with its tolerances
//	search.go    the search for moves, swaps and chains that serve one goal
//	create.go    new partitions
//	factor.go    changes of the replication factor
//	voters.go    voters of the metadata log
package placement
