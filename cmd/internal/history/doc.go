// Package history checks whether what clients observed of a log is allowed. It owns the format of a history
// (one JSON operation per line), the recorder that clients under test write to, and the rules. It starts no
// process and knows no client.
//
// The rules follow those of Jepsen's Kafka workload (jepsen.tests.kafka). Some more need a final read, the
// times of operations, or the offsets of groups.
//
// # Invariants
//
//  1. Check is a pure function of the history: the same lines give the same findings, in the same order.
//  2. A line that cannot be understood is an error that names it; it is never skipped.
//  3. An operation of unknown outcome counts as applied only when one of its values was read.
//  4. Every rule has two histories in testdata: NAME.bad.jsonl must be flagged as NAME, NAME.good.jsonl
//     must not be flagged.
//
// # Where to change what
//
//	log.go           what is sent and acknowledged
//	clients.go       what consumers see, and in which order
//	times.go         high watermarks and committed offsets
//	topics.go        topics that are created and deleted
//	transactions.go  transactions
//
// To add a rule: a method in one of these files, a call in Check, and two histories.
package history
