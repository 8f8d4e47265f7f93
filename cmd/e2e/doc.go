// Package e2e tests the built chronik-server: it runs real processes, and real Kafka clients against them.
// It has no product code.
//
// Each test names its suite (package suite). A test whose client is not installed is skipped, and says so;
// with CHRONIK_CI=1 a skip is a failure (see
// needs).
//
//	harness.go       starts, kills and stops nodes, waits for their log lines
//	sizes.go         deadlines, repetitions and seeds, which depend on the suite
//	metrics.go       reads what nodes show over HTTP
//	java.go          runs the official Java tools
//	kafka.go         starts Apache Kafka for comparison
//	figures.go       collects measurements for `task figures`
//	figures_test.go  the rows of its table
//
// # Invariants
//
//  1. No test sleeps: tests wait for a log line, the end of a process, or a condition that is polled until
//     a deadline.
//  2. Every process ends with its test. Tests run in parallel, so they share no port or directory.
//  3. When a test ends, verify-log checks the directory of every node that was killed (Node.launch).
package e2e
