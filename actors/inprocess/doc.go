// Package inprocess runs a Chronik cluster inside another Go program, for the tests of applications. It is
// the real broker, with real files, sockets and fsync, but without a process of its own.
//
// Start returns when clients are served. Stop ends one node or all of them; Restart brings a node back with
// what it had on disk. A node whose disk has failed, or that finds a bug in itself, calls Options.Fatal and
// does nothing more; without that function the program panics.
//
// The package wires a node like cmd/chronik-server does, without the command line. To change what a node
// consists of, see package broker; for its network and clock, package netio; for what Options.HTTP serves,
// package httpserver.
package inprocess
