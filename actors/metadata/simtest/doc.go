//go:build e2e

// Package simtest holds the tests of package metadata that run in the simulation. If they were next to its unit tests, go
// test would recompile every package of the simulation that imports package metadata.
package simtest
