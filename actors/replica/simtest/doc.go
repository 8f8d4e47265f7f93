//go:build e2e

// Package simtest contains the simulation tests of package replica. If they were next to its unit tests, go test would
// recompile every package of the simulation that imports replica.
package simtest
