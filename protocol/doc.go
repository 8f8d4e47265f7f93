// Package protocol parses Kafka requests from untrusted bytes and encodes responses.
//
// It is a set of functions without state. The connection actor calls them in this order:
//
//  1. ParseHeader: the API, its version and the correlation id.
//  2. Measure: is the body well formed, and cheap enough to decode? It allocates nothing. Check is the same
//     without the result, for tests and tools.
//  3. Decode: the body as a kmsg request.
//  4. EncodeResponse or EncodeFetch, when the response is ready.
//
// Pattern compiles regular expressions that requests contain.
//
// # Invariants
//
//  1. No input makes a function panic. Measure takes time linear in len(body), and allocates only when it
//     refuses.
//
//  2. A body that Measure accepts begins with a complete encoding of its API and version. Decoding it
//     allocates at most the budget given to Measure; Decode does not verify that again. It names at most a
//     million things, since each may become a question to another actor.
//
//  3. Byte fields of a decoded request, such as record batches, alias the body; strings are copies.
//
//  4. The layout of requests comes only from Apache Kafka's schemas (check_table.go, generated), the
//     decoding from kmsg. Tests keep the two in agreement.
//
// To support a new Kafka release, run go generate with its kafka-clients jar, update kmsg, and run the
// tests.
//
// Related packages: batch (record batches), kerror (error codes), kafka (types for Kafka's numbers), config
// (configuration), acl and quota (their rules), sasl, principal and keystore (logins), provision (the messages of
// `cluster secure`).
package protocol
