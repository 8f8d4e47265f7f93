//go:build e2e

// Package durability tests that acknowledged records survive kills, power cuts, network faults, and corrupt or
// full disks.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package durability
