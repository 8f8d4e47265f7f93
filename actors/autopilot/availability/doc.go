// Package availability applies the rule of package quorum to what a node knows, for `cluster can-stop` and /can-stop.
// Examine gives the advice of `cluster doctor` on nodes and partitions that are down. The package has no state.
//
// # Invariants
//
//  1. A group whose voters or in-sync replicas are unknown blocks the stop.
//  2. A group without a replica on the nodes does not.
//  3. Verdict.Summary names no topic, so anyone may read it.
//  4. The last relay of a cut link cannot stop.
//  5. Accepting a topic excuses only what no waiting can cure, and never the metadata log.
//  6. Without a metadata quorum, no advice gives up data.
//  7. No advised removal lowers redundancy, and no advised election discards the replica of a stopped node.
package availability
