// Package kerror is the complete table of Kafka's error codes: number, name, default message, and whether
// the error is retriable.
//
// Every part of the broker that refuses something uses a Code from here, so that no error can turn into
// success on its way to the client. Success is None, which has to be chosen on purpose.
//
// # Invariants
//
//  1. Every code of Apache Kafka 4.4 has a constant, with Kafka's name and retriability (kafka_test.go has
//     Kafka's table).
//  2. No number makes a function panic.
//
// To add a code, add the constant to codes.go. Its name comes from the library, its message from there or
// from texts.go.
package kerror
