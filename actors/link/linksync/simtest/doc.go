//go:build e2e

// Package simtest has the tests of package linksync that run in the simulation. Beside its unit tests, they would make
// go test compile again every package that the simulation builds on it.
package simtest
