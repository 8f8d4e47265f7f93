//go:build e2e

// Package release tests what is shipped: packages, deployment files, the commands in the manual, and compatibility
// with the data and output of earlier releases.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package release
