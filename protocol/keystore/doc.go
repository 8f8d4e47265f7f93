// Package keystore reads the key stores and trust stores that Kafka's ssl.* settings name, and matches host names as
// Java does. A store is PEM, PKCS12, JKS or JCEKS; the format is recognized by the content.
//
// The containers are parsed here because Go's libraries for them hide the attributes of entries, or refuse several
// keys and passwords outside ASCII. Only the operator's files are parsed, never a client's bytes.
//
// # Invariants
//
//  1. A trust store yields its trusted entries and the certificates of its keys, never the rest of their chains.
//  2. Errors never contain a key or a password.
//  3. No length in a file is allocated before it is checked, and each key derivation has a bound.
package keystore
