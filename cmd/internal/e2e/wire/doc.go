//go:build e2e

// Package wire tests what a node answers on the Kafka port: responses recorded from Apache Kafka, the effect of
// each config, malformed requests and the limits on request memory.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package wire
