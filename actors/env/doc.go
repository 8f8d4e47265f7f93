// Package env is the actors' interface to the outside world: clock, randomness, network, file system,
// logger. Production implements it in packages actors/netio and wal/vfs, the simulation in
// actors/actortest.
//
// # Invariants
//
//  1. Nothing here blocks the caller.
//  2. The callbacks of a socket run one at a time, in order, and only post messages.
//  3. A buffer that was handed to Send does not change afterwards.
//
// To use something new of the outside world, add a method here, then implement it in netio and actortest.
// cmd/internal/lint finds code that goes around this package.
package env
