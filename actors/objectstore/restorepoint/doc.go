// Package restorepoint is the format of restore points in an object store, with the blocking functions that write,
// read, verify and delete them. It needs no cluster. Package backup takes the points.
//
//	backups/pending/ID         marks a point that is being taken
//	backups/data/ID/pack-…     pieces of many partitions, each in the format of package remote
//	backups/data/ID/part-…     one node's partitions: their state, and the pieces and tiered objects of their logs
//	backups/data/ID/catalog-…  the topics, the tables and the metadata
//	backups/data/ID/progress-… pieces that an unfinished point has uploaded, from feature level 7 on
//	backups/suspended/ID       replaces the marker of a failed point that has saved progress
//	backups/checked/N-…        the ledger: when each pack was last verified, from feature level 7 on
//	backups/points/ID          the manifest, which names the catalog and the parts
//	backups/copies/ID          a copy of the manifest, from feature level 4 on
//	backups/corrupt/ID         the verdict of a failed verification
//	backups/deleted/ID         the tombstone of a deleted or abandoned point, until its objects are gone
//
// # Invariants
//
//  1. A point exists if and only if its manifest does, or the copy and the catalog. Manifests are written last.
//     A point that has lost them keeps its objects until it has a tombstone (sweep.go).
//  2. A point names everything that it needs, also packs that earlier points wrote. It never needs another point.
//  3. Each object is verified by a hash in the object that names it; the manifest carries its own.
//  4. Every partition of the catalog has exactly one row, whose objects cover its offsets without a gap,
//     unless the manifest counts it as absent.
//  5. The marker is written before a point reads anything, and is removed when no manifest can appear any more.
//     An object may be deleted only if it was found unused by the cluster, and a later Needs.Read succeeded and
//     did not find it.
//  6. Credentials are stored encrypted or not at all (seal.go).
//  7. Points are ordered by their sequence numbers, not by their ids or times (history.go).
//  8. A point that names tiered objects of another prefix also needs their later copies in its own (copies.go).
//  9. A point names one metadata file of each Iceberg table, and needs the files of its current snapshot (table_pins.go).
//     A table that is still being restored names its sources instead; its finished copy stands in for them.
//  10. A point resumes only points that had neither a manifest nor a tombstone after its own marker was written. A sweep
//     acts only on tombstones that it saw before it looked for markers (progress.go, needs.go).
//  11. No point needs a progress record or the ledger. Losing them only repeats work.
package restorepoint
