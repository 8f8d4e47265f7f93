//go:build e2e

// Package tables tests Iceberg tables with the engines that query them. The integration suite has pyiceberg, with a
// sample of the filters; the extended suite has all readers and filters.
// The records, the expected rows and the comparison are in testdata/tables.
package tables
