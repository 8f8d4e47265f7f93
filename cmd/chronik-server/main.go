// Command chronik-server is a Kafka-compatible broker, which runs alone or as a node of a Raft cluster.
//
// Each command has its own file: standalone.go, raft_cluster.go, version.go, completion.go,
// verify_log.go, group.go, fault.go, and cluster.go with a cluster_*.go for each concern. cluster, group
// and fault are tools for operators: the first two are Kafka clients, the last one uses the node's
// /faults.
//
//	admin_command.go what the commands on top of package admin share: topic, group, transaction, config, doctor
//	output.go        tables, JSON and YAML that are safe for terminals
//	remedies.go      remedies for errors of the Kafka client
//	manual.go        help TOPIC
//	args.go          options in the wrong place
//	settings.go      the sources of settings, and the arguments of kafka-server-start.sh
//	help.go          --help
//	run.go           starts the broker with the real clock, disk and network, and waits for a signal
//	http.go          /metrics, /healthz and /readyz
//	faults_http.go   /faults
//	refusals.go      translates the broker's errors into the flag at fault and the remedy
//
// All settings are defined in package config.
package main

import (
	"errors"
	"fmt"
	"os"
)

// Exit codes.
const (
	exitRefused = 1 // an operation was refused or failed
	exitUsage   = 2 // the command line is invalid
)

func main() { os.Exit(run(os.Args)) }

func run(args []string) int {
	err := execute(args)
	if err == nil {
		return 0
	}
	if exit, ok := errors.AsType[*exitError](err); ok {
		if exit.cause != nil {
			fmt.Fprintln(os.Stderr, "chronik-server: "+printableLines(exit.cause.Error()))
		}
		return exit.code
	}
	fmt.Fprintln(os.Stderr, "chronik-server: "+printableLines(withRemedy(err)))
	var u *usageError
	if errors.As(err, &u) {
		return exitUsage
	}
	return exitRefused
}

func execute(args []string) error {
	if len(args) > 1 && args[len(args)-1] == completionFlag {
		return complete(args)
	}
	if asksForPage(args) {
		return printPage(os.Stdout, args[2])
	}
	args = flagsFirst(kafkaStyle(args))
	if err := checkPlacement(args[1:]); err != nil {
		return err
	}
	return newApp().Run(args)
}
