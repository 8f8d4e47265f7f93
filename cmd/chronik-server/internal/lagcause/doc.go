// Package lagcause says why a group is behind, for `group why`, `group describe` and the console. Diagnose is a pure
// function of Facts, which package admin gathers.
//
// # Invariants
//
//  1. A cause is named only if the facts show it. Otherwise it is Unknown.
//  2. A group that has missed records, or will, is never CaughtUp.
//  3. The names of causes are part of the JSON output, and are never changed.
package lagcause
