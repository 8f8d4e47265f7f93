// Package iceberg reads and writes the metadata of Apache Iceberg tables, format 2, for a table's only writer.
//
// It has no state, clock or randomness of its own, and reads only files that it wrote. A Table is one version of a
// table: New or Open returns one, and Commit writes the next. PlanMerge chooses data files to merge, and Names lists the
// files that must not be deleted. Publish copies a version to an outside REST catalog. Package datafile writes the
// Parquet files. An Overwrite erases data files with all their history, and a Salvage opens a version that has lost files.
//
// A table is one flat directory of files named VERSION-RANDOM.EXT (name.go). Paths in the metadata are absolute, as
// the specification demands, but this package reads by base name.
//
// # Invariants
//
//  1. A commit adds only files that are named for its own version. So a file of version V or lower that version V
//     does not reference is never referenced again, and can be deleted.
//
//  2. The metadata file is written last, so each one describes a whole table.
//
//  3. The name of a metadata file, manifest list or manifest ends with the checksum of its content. A file that does
//     not match is ErrCorrupt, and never counts as empty.
//
//  4. A data file whose timestamps lie within one UTC day is listed under the partition spec day(kafka_timestamp),
//     and any other under the empty spec.
//
//  5. An append rewrites no manifest, and lists its files in new, "fresh" manifests. Any other snapshot folds those into
//     the head, the manifest of the newest files, of which each partition spec has at most one.
//     Entries that overflow the head move to sealed manifests of bounded size (snapshot.go).
package iceberg
