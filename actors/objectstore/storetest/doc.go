// Package storetest checks that a Store keeps its contract (Conformance), and keeps tests of S3 and Azure away from
// every host but this one (DialLoopback, Getenv).
package storetest
