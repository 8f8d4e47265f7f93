//go:build e2e

// Package security tests TLS, SASL, delegation tokens, ACL tools, the HTTP port's login and `cluster secure`.
//
// It has only tests. They use the harness in chronik/cmd/internal/e2e and keep its invariants.
package security
