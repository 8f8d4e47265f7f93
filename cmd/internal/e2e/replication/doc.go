//go:build e2e

// Package replication tests clusters: bootstrap, membership, leadership, reassignment, catch-up and recovery from
// a lost majority.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package replication
