// Package metric declares the broker's metrics and renders them in the Prometheus text format. The values live in
// each node's metrics.Set, and are registered by the package that measures them.
//
// To add a metric, add a row to catalog.go, build its series names with Name, and regenerate the manual's table:
//
//	go test ./actors/node/metric -update
//
// # Invariants
//
//  1. Every metric has one row in the catalog. A test checks the source for names without a row.
//  2. Every label value that a user can choose passes through Escape. Different values stay different, so that no
//     two series collide, and no value can break the page or control a terminal.
//  3. On a page, the samples of a family are adjacent and follow one HELP and one TYPE line.
//  4. The number of series is bounded, whatever the number of topics, partitions and groups.
package metric
