// Package avro parses, prints and compares Avro schemas, and checks and converts their payloads.
//
// Invariants:
//
//  1. Canonical text and compatibility verdicts equal those of Apache Avro's Java library. No Go library has either,
//     which is why the package has its own model.
//  2. A Schema does not change after Parse.
//  3. Only the validator handles untrusted bytes. Decoding and resolution run after it, and a walk calls it for each part.
package avro
