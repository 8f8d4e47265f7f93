//go:build e2e

// Package bench measures throughput, latency and growth, and writes the manual's tables of figures. Tests that
// measure time belong to the benchmark suite; CI runs only those that count allocations, syncs and bytes.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package bench
