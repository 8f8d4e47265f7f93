// Package datafile turns Kafka records into the Parquet files of an Iceberg table, and merges such files.
//
// A Writer puts each record's metadata into the columns of BaseSchema (writer.go). It matches the shape of the value with
// the other columns (evolve.go), and splits the value among them (shred.go). Columns compress their own pages
// (column.go), and a builder joins those to row groups and a file (builder.go).
//
// Scan reads the keys or positions of a file by ranges, and Filter is Merge with only some rows.
//
// Only the structures and encodings of parquet-go are used. Its writer cannot take back a part of a row, and allocates
// too much for each column. Package datafiletest reads files with its reader.
//
// Invariants:
//
//  1. The same calls give the same bytes. Nothing starts a goroutine or reads the clock.
//  2. Each record is one row. Whatever does not fit the typed columns is kept raw.
//  3. The table's schema alone says where the fields of a shape go, and Evolve never changes that for an earlier shape.
//     Tables outlive releases, so neither may a later release.
//  4. A bound, in Iceberg's statistics or in Parquet's, holds for every value or is absent.
package datafile
