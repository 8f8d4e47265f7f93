// Package table maintains the Iceberg tables of topics with iceberg.enable=true. Package iceberg encodes their metadata, and
// package datafile their rows. A node starts its one actor when the cluster first has a table. The actor is the worker
// for the partitions that its node leads, and the coordinator of the tables whose partition 0 it leads. The metadata
// leader coordinates those of deleted topics, and those whose partition 0 has no leader.
// Decoding and requests to the store run as jobs.
//
//   - Receives: TablesChanged, peerlink.Request, and the replies to what it sends.
//   - Sends: Fetch, ReadBarrier and FindEpochEnd to replicas; reads to the segment and remote readers; look-ups to the
//     schema registry; MetaCommand; the calls TablesDue, FlushTables, WriteTable and LogBounds.
//
// # Terms
//
//   - A version is one Iceberg metadata file. It is committed once the cluster's metadata point to it. To adopt a version
//     is to commit one that was found in the object store.
//   - A table generation is a directory of versions. Dropping the table starts the next one.
//   - A position is the next offset that the table reads from a partition.
//   - An erasure deletes rows by key or time, and lists them in sidecar files.
//   - A repair removes lost files from the table. Its second phase, the refill, recovers their rows.
//   - A sweep lists the table's files, reports missing ones, and garbage-collects unreferenced ones.
//   - A seed names the source from which a restored table has yet to be copied.
//   - The fence era changes with each takeover of the object store's prefix.
//
// # A round
//
//  1. A worker parks a fetch at the table's position in each partition. When one returns, it tells the coordinator.
//  2. The coordinator looks in the store for a version newer than the committed one, and adopts it if there is one.
//  3. Each worker writes one file for the next version. It stops before a record for which the table lacks columns.
//  4. The coordinator adds those columns, and writes the manifests and last the metadata file, with the positions.
//  5. One metadata command sets the file and the positions, if the version is unchanged.
//  6. Small files are merged, in a commit of their own. The new state goes to the sweep and the outside catalog.
//
// A turn is the part of a round, up to 10 s, that an erasure, a repair or a refill gets.
//
// # Invariants
//
//  1. Version V+1 has the rows of V and the committed records between their positions, unless they were erased.
//     A worker starts from the positions of exactly V, and no two files of a commit share a partition.
//  2. Every metadata file is a whole table, committed or not. So the highest one can be adopted, which is how a table
//     survives a lost reply, a rollback of the metadata, a restore and a takeover.
//  3. A file's name contains the version for which it was written. Once that version is committed, an unreferenced file
//     stays unreferenced. Only such files and those of dropped table generations are deleted: metadata files first,
//     after object.store.delete.delay.ms, and within one fence era. A drop frees a data directory at once.
//  4. Nothing is deleted while a metadata file or manifest of any snapshot is unreadable.
//  5. A position moves back only when a majority has confirmed the leader whose log lacks that position.
//  6. A schema counts as unknown only by a look-up that began after its record was committed.
//  7. A table without new records costs one listing for each sweep, and a few requests while snapshots and files expire.
//  8. An erasure or a repair succeeds only once its last commit has. Of an erased key, only a 16-bit tag is stored.
//  9. No append or refill adds a row that is known to be erased, and no refill duplicates a committed row. A refill
//     that may add other erased rows needs consent, and one that may have added rows that were not lost reports that.
//  10. No file is deleted that a restore point needs. A restored cluster deletes only files that it provably owns.
//  11. A table with a seed gets no version, and so no rows, until all files of its source are in its own directory.
//
// # Where to change what
//
//	service.go      the actor; memory for files and rounds
//	worker.go       which partitions have new records; lag
//	write.go        a worker's file
//	cursor.go       a position in the log: gaps and divergence
//	skipped.go      transactions that only another copy of the cluster has aborted
//	placement.go    where an attached table continues in its new topic
//	drain.go        the last commit before a topic is deleted
//	leaderless.go   who coordinates; partitions without a leader
//	convert.go      which records become rows
//	lookup*.go      schemas, and which of them the ACLs allow
//	columns.go      what is shown of a table's columns
//	inspect.go      reading a table outside a round; the rows that a retention would delete
//	quality.go      why rows are bad, and the condition for it
//	coordinator.go  which tables need a round, and when; conditions
//	round.go        the steps of a round
//	append.go       the workers' files and new columns
//	merge.go        merging small files
//	task.go         the requests and the status of erasures and repairs
//	rewrite.go      their turn in a round, which comes before step 3
//	erase.go        which rows are erased
//	erased.go       keeping them out when their records are read again
//	repair.go       finding lost files
//	refill.go       finding their rows; reread.go is the worker's part, and runs.go has the sets of rows
//	commits.go      the metadata command
//	directory.go    a table's files; adoption
//	foreign.go      files that were copied from another cluster
//	owned.go        which files a restored cluster may delete
//	restore.go      copying a restored table
//	sweep.go        when a directory is listed; its conditions
//	census.go       missing and unused files
//	deletion.go     deletions
//	pins.go         the files that restore points need
//	publish*.go     the outside catalog: commits, obsolete entries, logins, AWS Glue
//
// Package simtest has the tests that need a cluster.
package table
