//go:build e2e

// Package links tests cluster links whose source is a real Apache Kafka.
//
//	kafka_test.go        the releases of Kafka, and the two clusters
//	bytes_test.go        mirrors equal their source; partition_test.go reads the raw batches
//	move_test.go         applications move under load; application_test.go runs them
//	streams_test.go      an exactly-once Streams application moves
//	stops_test.go        the source loses records
//	secured_test.go      TLS, SASL, ACLs and the fence
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package links
