// Package numflag makes numeric flags read numbers as people type them.
//
// Invariant: a leading zero never means octal, as it does for package flag.
package numflag
