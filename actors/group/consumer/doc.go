// Package consumer is a group of the consumer protocol (KIP-848) as a pure value: its members, the
// partitions that each should have, and how each member gets there, one heartbeat at a time. It knows no
// clock, actor or log.
//
// A Group is what is stored. Only Apply changes it, by facts; a fact is a record of __consumer_offsets in
// Kafka's format (records.go).
//
// A Draft makes one decision. From a group, the cluster's topics and one input it collects the facts that
// must be stored, and applies them to a copy, so that later steps of the decision see earlier ones. The
// caller, package group, appends the facts, and applies them to the group once they are committed.
//
// # The steps of a heartbeat
//
//  1. The member is created, found or fenced (identity.go).
//  2. Its details are updated. A changed subscription raises the group epoch (heartbeat.go).
//  3. Changed topics raise the group epoch, too (topics.go).
//  4. If the group epoch is above that of the target assignment, the assignor makes a new target
//     (assign.go).
//  5. The member moves towards its target, as far as others allow (reconcile.go).
//
// # Invariants
//
//  1. At most one member holds a partition, that is, has it assigned or has not given it back yet. Others
//     have to wait for it.
//  2. The epochs of the group, the target and every member only rise; target ≤ group, member ≤ target.
//  3. Applying the facts of a log in order gives the same group, even if facts that were replaced later are
//     missing.
//  4. Nothing depends on map order: members are visited by id, topics by id, partitions by number.
//
// # Where to change what
//
//	assign.go     who gets what
//	reconcile.go  when a member may have it
//	identity.go   who is let in
//	classic.go    members that use the classic protocol
//
// Changing a group from one protocol to the other is in group/convert.go.
package consumer
