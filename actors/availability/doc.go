// Package availability applies the rule of package quorum to what a node knows, for `cluster can-stop` and /can-stop.
// It has no state.
//
// # Invariants
//
//  1. A group whose voters or in-sync replicas are unknown blocks the stop.
//  2. A group without a replica on the nodes does not.
//  3. Verdict.Summary names no topic, so anyone may read it.
//  4. The last relay of a cut link cannot stop.
package availability
