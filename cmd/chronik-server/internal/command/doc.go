// Package command builds the command line from a tree of Command values. The parser, help, the manual's reference and
// shell completion all read that tree.
//
//	command.go     Command, and the options that every client command gets
//	option.go      the kinds of options
//	run.go         Run: one execution, with its connection and timeout
//	routing.go     the choice of nodes, and errors at advertised addresses
//	output.go      results in the format of --output
//	confirm.go     confirmation of destructive changes
//	help.go        --help
//	reference.go   the manual's page of commands
//	complete.go    completion of names
//	args.go        options in any position
//	spelling.go    the spellings of other tools
//	connection.go  addresses and credentials from flags, variables and profiles
//	profiles.go    the commands that manage profiles
//	values.go      numbers, times and positions
//
// To add a command, write a function that returns its Command, list it in the Subcommands of its parent, and run
// `go test ./cmd/chronik-server -run TestCommandReference -update`.
//
// Invariants:
//  1. Nothing connects before the first Run.Do, so a usage error needs no cluster.
//  2. With -o json or -o yaml, standard output has only the result. Progress then goes to standard error.
//  3. A destructive change calls Run.Confirm first, which names the cluster and checks that requests reach it.
//  4. Commands send Kafka requests only through package admin.
package command
