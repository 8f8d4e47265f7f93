// Package remotetest makes random logs for the tests of objects and their readers.
//
// # Invariants
//
//  1. A log follows from its random source alone.
package remotetest
