// Package memfs is a vfs.FS in memory, for tests and the simulation. It can lose unsynced data as a disk does in a power
// failure. The tests of package vfs check that it behaves like the real file system.
//
// # Invariants
//
//  1. A crash keeps a file's synced data, and its name if the directory was synced.
//  2. Each unsynced sector of 512 bytes is kept or lost independently.
package memfs
