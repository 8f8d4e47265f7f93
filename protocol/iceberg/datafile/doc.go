// Package datafile turns Kafka records into the Parquet files of an Iceberg table, and merges such files.
//
// A Writer puts each record's metadata into the columns of BaseSchema (writer.go). It finds the value's schema
// (value.go), plans where its fields go (plan.go), and splits it among the other columns (shred.go). Columns compress
// their own pages (column.go), and a builder joins those to row groups and a file (builder.go).
//
// An upgraded table (base.go) adds columns by grow.go. Each field has one main column, which holds all of its values, and
// is copied to its other columns where it fits (assign.go). A Protobuf field is tracked by its number (numbers.go).
// Any other table follows release 0.4.0 (evolve.go).
//
// Scan reads the keys or positions of a file by ranges, and Filter is Merge with only some rows.
//
// Only the structures and encodings of parquet-go are used. Its writer cannot roll back a partial row, and allocates
// too much for each column. Package datafiletest reads files with its reader.
//
// Invariants:
//
//  1. The same calls give the same bytes. Nothing starts a goroutine or reads the clock.
//  2. Each record is one row. A field that its column cannot hold is null, and the value is then also kept raw.
//  3. The table's schema alone says where fields go (notes.go), and a column keeps the values that it can hold.
//     Tables outlive releases, so no later release may change where a field goes.
//  4. A bound, in Iceberg's statistics or in Parquet's, holds for every value or is absent.
package datafile
