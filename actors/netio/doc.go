// Package netio is the network and the clock of production: env.Network over TCP, and env.Clock over
// package time. With the build tag failpoints, tests can set the wall clock (wall_jumps.go).
//
// A socket has one goroutine that reads, and a second one only while data waits to be written. The reader
// checks a frame's length before it allocates, and stops while MaxInflight frames are not released, so that
// TCP slows the client down. Send never blocks; a connection with more than MaxQueued bytes waiting is
// closed as stalled.
//
// A plain TCP connection is read through its descriptor. Any other, such as one with TLS (tls.go), is read as a
// stream (stream.go), and so is one whose peer has not authenticated yet.
//
// Parts of a frame that are in a vfs.Mapping are sent without a copy, where the system allows it (splice_linux.go).
// That pins their whole folios in the page cache, so sockets share an env.PinLimit and copy beyond it (pins*.go).
//
// Sockets that share an env.FrameMemory wait for it before they read a frame (memory.go). One that stops in the
// middle of a frame while others wait is closed.
//
// # Invariants
//
//  1. The handler's methods run on the reader's goroutine, one at a time; Closed is the last.
//  2. Frames are sent in the order of Send. The peer gets each one as a whole, or not at all.
//  3. done is called exactly once per Send.
//  4. Nobody but the handler touches a frame's bytes until it frees them, although frames may share a buffer.
package netio
