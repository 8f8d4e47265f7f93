// Package protobuf parses, prints and compares Protobuf schemas, and checks and converts their payloads.
// It parses and links with protocompile's stages, which need no goroutine or file.
//
// Invariants:
//
//  1. Text and a descriptor of the same file have the same canonical text. The printer is our own, so that no
//     upgrade of a library changes identities.
//  2. A Schema is always built from its canonical text, so it behaves the same after it was stored.
//  3. Declared messages keep their order, because records name them by index.
//  4. A payload that could be one of several messages is not decoded.
//  5. Only the validator handles untrusted bytes. The reader, on which Decode and Walk build, runs after it.
package protobuf
