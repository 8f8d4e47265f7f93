//go:build e2e

// Package objectstore tests tiered storage, backup, restore and replication through the store, against local S3 servers,
// Azurite and directories.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package objectstore
