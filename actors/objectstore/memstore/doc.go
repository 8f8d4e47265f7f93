// Package memstore is an objectstore.Store in memory, for tests and the simulation. The tests of package objectstore
// check that it keeps the same contract as the real stores.
package memstore
