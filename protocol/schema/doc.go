// Package schema parses, identifies and compares Avro, Protobuf and JSON schemas, and checks and converts the records
// that use them. It stores nothing: the registry, the broker and the tools build on it.
//
// Invariants:
//
//  1. Every function is deterministic, and none reads a file, a URL or the clock. Other schemas come only from the
//     caller's Resolver.
//  2. A Schema is immutable, and safe for concurrent use.
//  3. Canonical text from Parse parses again, to the same canonical text. Ids and GUIDs depend on it, so it must not
//     change between releases.
//  4. Size, depth and work are bounded. A check that runs out of work fails; it never passes.
//
// Outline and Walk give the values of all formats one model, for typed columns. Shape is the outline that tables of
// release 0.4.0 use, and must not change. Each format is a package below internal.
package schema
