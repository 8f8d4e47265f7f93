// Package schemaclient uses a schema registry's REST API over any transport, and copies one registry into another.
//
// Invariants:
//  1. A Client keeps no state, and is safe for concurrent use. A refusal is a *schemaapi.Error.
//  2. An import only reads its source, never replaces a version, and deletes nothing permanently. SetAside deletes a
//     version only once another subject has its id.
//  3. A version is imported only once all its references are identical in both registries.
package schemaclient
