// Package kafkatools stands in for the most common of Apache Kafka's command-line tools, when the program runs under their names.
//
//	tool.go      the table of tools, and one run with its connection
//	options.go   command lines and properties
//	topics.go    kafka-topics
//	producer.go  kafka-console-producer
//	consumer.go  kafka-console-consumer; formatter.go prints its records
//	groups.go    kafka-consumer-groups; reset.go has --reset-offsets, and delete_offsets.go --delete-offsets
//	versions.go  kafka-broker-api-versions
//	configs.go   kafka-configs; configs_clients.go has quotas and SCRAM credentials
//	acls.go      kafka-acls
//	offsets.go   kafka-get-offsets
//	ready.go     kafka-cluster, and Confluent's cub; endpoints.go has list-endpoints
//	quorum.go    kafka-metadata-quorum, and --bootstrap-controller
//
// deploy/image/setup links the names into the container image; deploy/image/other-tools answers for all others.
//
// Invariants:
//  1. Standard output and exit codes are those of Kafka's tools, as recorded by `go test -tags e2e -run TestGolden -record`.
//     Lists are sorted, and deprecation notices are left out.
//  2. An option that a tool's row does not list is refused by name. Options are checked before anything is sent.
//  3. A failure to connect, log in, read or write exits with 1, also where Kafka's tool exits with 0.
//  4. Records are printed as they are. Names that clients chose are escaped.
package kafkatools
