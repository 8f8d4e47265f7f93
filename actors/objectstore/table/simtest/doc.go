//go:build e2e

// Package simtest has the tests of package table that run in the simulation. Beside its unit tests, they would make
// go test compile again every package that the simulation builds on it.
//
// Most tests produce one-letter values to the topic "t", disturb the cluster or its object store, and compare the
// table's rows with a byOffset. The helpers are in fixture_test.go (clusters and topics), fixture_expect_test.go
// (expectations), fixture_store_test.go (files and faults), fixture_restore_test.go (restored clusters) and
// fixture_task_test.go (erasures and repairs). Those that other simulations share belong to actortest.Scene.
//
// The random simulations of package actortest check tables too, with actortest.TableChecker.
package simtest
