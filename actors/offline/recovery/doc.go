// Package recovery rebuilds a cluster from the data directory of a stopped node, after the majority of the
// metadata quorum was lost. It is the work behind `chronik-server recover`; no running node ever calls it.
//
// It owns no format. It has package metadata compute a snapshot in which the node is the only member and every
// partition has had an unclean election; the replicas carry these out when the node starts. With OpenKeeping, the
// node is only the sole voter, and all brokers and replicas stay.
//
// # Invariants
//
//  1. Open writes nothing, and holds the directory's lock until Close.
//  2. Apply replaces one file atomically, so after a crash the directory is either as it was, or recovered.
//  3. No record in the directory is discarded.
package recovery
