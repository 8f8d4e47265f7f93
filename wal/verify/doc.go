// Package verify checks and lists the data directory of a stopped node.
//
// # Invariants
//
//  1. Nothing is written: the directory is seen through vfs.ReadOnly, and is locked meanwhile.
//  2. Damage goes into the Report, and does not stop the check.
//  3. Files are decoded by wal.Read and segment.SegmentReader, as a start would decode them.
//
// # Where to change what
//
//	verify.go, verify_*.go  the checks
//	inspect.go              the same for `chronik-server recover`
//	salvage*.go             finding every intact batch, for the export and `chronik-server repair`
//	dump.go, export.go      listing a partition's batches and records
//	walk.go                 the batches of some groups, for the simulation
package verify
