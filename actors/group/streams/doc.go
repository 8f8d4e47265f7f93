// Package streams is a streams group (KIP-1071) as a pure value: its topology, its members, the tasks that
// each should have, and how each member gets there, one heartbeat at a time. It knows no clock, actor or
// log, and only asks for topics.
//
// A Group is what is stored. Only Apply changes it, by facts; a fact is a record of __consumer_offsets in
// Kafka's format (records.go). A Draft decides on one input and collects the facts that must be stored, as
// in package consumer. Memory is what a coordinator knows about a group without storing it; a new
// coordinator begins without it.
//
// # The steps of a heartbeat
//
//  1. The member is created, found or fenced (heartbeat.go).
//
//  2. Its details and the topology are updated; a change raises the group epoch.
//
//  3. The topology is configured against the cluster's topics: how many tasks there are, which internal
//     topics are missing, or why it cannot run (topology.go, partitions.go). A change raises the group
//     epoch.
//
//  4. If the group epoch is above that of the target assignment, the assignor makes a new target
//     (assign.go).
//
//  5. The member moves towards its target, as far as others allow (reconcile.go).
//
//  6. The response tells the member its tasks, and what is wrong with the group (answer.go).
//
// # Invariants
//
//  1. At most one member holds an active task, that is, has it assigned or has not given it back yet. A
//     task is with at most one member of a process.
//  2. The epochs of the group, the target and every member only rise; target ≤ group, member ≤ target.
//     A static member that is away has epoch -2 instead.
//  3. A target has tasks only while the topology is configured. Then every task is active exactly once,
//     with as many standbys as configured, each in another process, as far as there are processes.
//  4. Applying the facts of a log in order gives the same group, even if facts that were replaced later are
//     missing.
//  5. Nothing depends on map order: members are visited by id, tasks by subtopology and partition.
//
// # Where to change what
//
//	assign.go      who gets what
//	static.go      members that keep their tasks over a restart
//	reports.go     task offsets and topology descriptions
//	reconcile.go   when a member may have it
//	partitions.go  how many partitions internal topics have
package streams
