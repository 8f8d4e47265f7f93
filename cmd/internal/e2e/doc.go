// Package e2e is the harness for tests of the built chronik-server: it runs real processes, and real Kafka
// clients against them. It has no product code. The tests are in the packages below it:
//
//	wire         responses, configs, malformed requests
//	clients      real clients, groups, transactions
//	durability   kills, power cuts, corrupt and full disks
//	replication  membership, leadership, reassignment
//	objectstore  tiered storage, backup, restore, replication through the store
//	tables       Iceberg tables, read by query engines
//	links        cluster links from Apache Kafka
//	security     TLS, SASL, ACLs
//	operator     command line, console, logs, metrics
//	remedies     printed advice, followed in each topology
//	release      packages, the manual, upgrades
//	bench        benchmarks and costs
//
// These packages, and the harness's own tests, are built only with go test -tags e2e.
// Each test names its suite (package suite). A test whose client is not installed is skipped, and says so;
// with CHRONIK_CI=1 a skip is a failure (see Needs). A helper moves here when a second package needs it.
//
//	build.go           builds the server once for all packages
//	release_binary.go  builds earlier releases
//	reserve.go         keeps test processes off each other's ports, subnets and build outputs
//	harness.go         starts, kills and stops nodes, waits for their log lines
//	command_line.go    runs the server's client commands
//	sizes.go           deadlines, which depend on the suite
//	metrics.go         reads what nodes show over HTTP
//	java.go            runs the official Java tools
//	kafka.go           starts Apache Kafka for comparison
//	kafka_source.go    starts one of its releases as the source of a link
//	zones.go           starts three nodes in three racks, with an object store
//	figures.go         collects measurements for `task figures`
//
// # Invariants
//
//  1. No test sleeps: tests wait for a log line, the end of a process, or a condition that is polled until
//     a deadline.
//  2. Every process ends with its test. Tests and packages run in parallel, so they share no port or directory.
//     A suite that judges times needs go test -p 1.
//  3. When a test ends, verify-log checks the directory of every node that was killed (Node.Launch).
package e2e
