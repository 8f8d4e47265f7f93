// Package traffic counts the bytes that cross between racks, by kind and topic. It only counts: nothing in the broker
// depends on the numbers.
//
//   - Owns: a node's Counters, their Reading for `cluster traffic`, and the bounded Table of counters by topic, which
//     package api uses too.
//
// # Invariants
//
//  1. One node counts each byte: the sender between nodes, and the node that serves a client. So the nodes' counts add up.
//  2. A node without a rack has nil Counters, which count nothing.
//  3. Bytes whose other end has no known rack are counted apart, and never as local.
//  4. Memory is bounded by metric.MaxTopics and by the cluster's partitions.
package traffic
