// Package profile stores named sets of connection options: NAME.yaml for each, and the current one's name in a file
// of its own. It does not know what the options mean.
//
// Invariants:
//  1. Files are replaced atomically, and only their owner can read them.
//  2. A profile that is selected but missing or unreadable is an error, never an empty one.
package profile
