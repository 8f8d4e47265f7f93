// Package suite decides which tests run. It imports nothing of the project, so every package's tests can use it.
//
// A test that needs only Go and is short runs unless its build tags exclude it. A test that needs an outside client,
// root or a long time names its suite with Require, and runs only if CHRONIK_SUITE lists that suite:
//
//	CHRONIK_SUITE=integration go test -tags e2e ./cmd/internal/e2e/...
//	CHRONIK_SUITE=integration,extended go test -tags e2e -run TestKillNine ./cmd/internal/e2e/durability
//
// # Invariants
//
//  1. A test belongs to one suite, so running each suite once runs every test.
//  2. An unknown name in CHRONIK_SUITE fails the tests; it never skips them silently.
//  3. The quick and integration suites never pass or fail on a measured time (see Timed), and their seeds are fixed.
package suite
