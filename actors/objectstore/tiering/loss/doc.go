// Package loss builds the operator advice for tiered objects that a live partition cannot read. It has no state.
//
// # Invariants
//
//  1. No other package advises a trim because of an object. A restore point says nothing about the live partition,
//     which may have another copy of the records.
//  2. The caller has just seen that the partition's state names the object, and this node cannot repair it.
package loss
