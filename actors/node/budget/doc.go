// Package budget divides a node's memory among the things that clients can make it hold. It imports nothing
// of the project and reads nothing from the system: the server finds the memory limit and hands it to the
// broker, so a simulation behaves the same on every machine.
//
// The shares that a fault can fill (partitions, requests, the backlog, kept records, peers' queues and frames, and copies)
// fit into the heap together. The heap leaves a fifth of the memory to socket buffers. With the shares of consumers,
// coordinators and optional features, memory is overcommitted: they are limits, and rarely full at once. Pressure is the
// backstop for that. TestSharesAddUp has the sums; a new share needs a row there.
//
// Uncommitted batches count against the backlog, up to Backlog bytes. The rest of Proposed is an exception to the first sum:
// with it, the shares stay below 90 % of the memory only once Pressure has halved the backlog and dropped kept records.
//
// Groups, producer ids and transactional ids borrow from each other (Usage.Limit). At their limits, the prefixes that
// hold most are refused first (Meter.AdmitPrefix).
//
// # Invariants
//
//  1. A budget decides only whether something new is admitted. Stored data always loads, and applying a
//     committed record never consults a budget: nodes with different budgets keep identical replicas.
//  2. A budget does not change while the node runs.
//  3. No user can take all of a Pool, or of a Reserve.
package budget
