//go:build e2e

// Package clients runs real Kafka clients and applications against the server: producers, consumer, share and
// streams groups, transactions, Connect and mirroring.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package clients
