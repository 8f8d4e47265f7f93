// Package checklist defines the checklist that gates the promotion of mirrors: everything that is missing here or differs from
// the source, and the preconditions of the runbook. It has no state.
//
// The parts of a link report items, and never decide what follows from them. To report a new difference, add a row to
// kinds.go.
//
// # Invariants
//
//  1. A promotion that is not forced proceeds only if Open returns nothing.
//  2. An item that means losing records, offsets or a revocation needs at least Name. So does a possible loss,
//     unless the cluster is still checking for it; then the item needs Wait.
//  3. Names are never changed: scripts pass them to --accept.
package checklist
