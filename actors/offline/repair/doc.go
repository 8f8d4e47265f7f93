// Package repair makes the corrupt data directory of a stopped node usable again. It is the work behind
// `chronik-server repair`; no running node calls it.
//
// # Invariants
//
//  1. Open changes no data, and holds the directory's lock until Close.
//  2. Apply writes all new files to a subdirectory first. Once its list of moves is durable, a start refuses the
//     directory, and the next Apply completes the moves.
//  3. No original is deleted or modified: replaced files are set aside. Only reserve files are deleted, on a full disk.
//  4. A member of a larger cluster never votes with a log that has lost something: it rejoins under a new identity.
//     Otherwise only partitions without another replica are rebuilt.
//
// # Where to change what
//
//	plan.go       identity, metadata, and what a repair does
//	partition.go  what a partition has lost, and its new segments
//	markers.go    where transaction markers are lost, and their replacements
//	outcome.go    what .txn files and coordinators know of those transactions
//	apply.go      writing the new files and moving them into place
//	report.go     what the operator reads
//	advice.go     the remedy that a refused start names
package repair
