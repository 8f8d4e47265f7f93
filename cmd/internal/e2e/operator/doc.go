//go:build e2e

// Package operator tests what an operator works with: the command line, the console, logs, metrics and signals.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package operator
