package main

import (
	"fmt"
	"strings"

	"chronik/protocol/config"
)

// helpText returns the output of --help: the commands, and all options by group, with their defaults and
// environment variables.
func helpText() string {
	var b strings.Builder
	b.WriteString(`chronik-server: a durable Kafka-compatible broker

  chronik-server [GLOBAL_OPTIONS] [COMMAND]
  chronik-server server.properties [--override KEY=VALUE]...

Commands
  standalone                    run a single broker; the default command
  raft-cluster [RAFT_OPTIONS]   run one node of a cluster
  cluster COMMAND               inspect and change a running cluster: status, transfer-leader, rebalance,
                                set-replication-factor, remove-node, add-node, upgrade, unclean-election;
                                config, doctor, take-over-store, detach-store; see cluster --help
  topic COMMAND                 create, list, describe, alter, add-partitions, trim, delete, produce, consume
  group COMMAND                 manage consumer groups: list, describe, reset, delete, why
  transaction COMMAND           inspect and abort transactions: list, describe, abort
  backup COMMAND                manage restore points: create, list, verify, delete
  user COMMAND                  manage the users who log in with a password: create, list, delete
  acl COMMAND                   manage who may do what: add, list, delete, why, learn
  quota COMMAND                 limit the rates of clients: set, list
  fault COMMAND                 inject failures into a node that allows it: add, list, clear; see fault --help
  verify-log DIR [--dump TOPIC-P [--records | --json]]
                                check the data directory of a stopped node, or list its data of a partition
  repair DIR [--accept-data-loss]
                                rebuild the corrupt data directory of a stopped node
  recover DIR [--accept-data-loss]
                                make a surviving node a cluster of one, after the majority of the disks was lost
  version                       print the version
  completion bash|zsh|fish      print a script for shell completion
  help TOPIC                    print a page of the manual; the topics are listed below

Global options go before the command, options of raft-cluster after it. Every option can also be set by its
environment variable, or as key=value in the config file. Kafka's broker configs are set in that file, as KAFKA_*
or KAFKA_CFG_* variables, or with --override KEY=VALUE. The command line overrides CHRONIK_* variables, these
override KAFKA_* variables, and these override the file.
`)
	for _, raft := range []bool{false, true} {
		if raft {
			b.WriteString("\nOptions of raft-cluster\n")
		}
		last := ""
		for _, o := range config.Options {
			if o.Raft != raft {
				continue
			}
			if o.Group != last && !raft {
				fmt.Fprintf(&b, "\n%s\n", o.Group)
			}
			last = o.Group
			b.WriteString(optionHelp(&o))
		}
	}
	b.WriteString(`
A cluster of three on one machine
  chronik-server --kafka-port 9092 --advertised-addr localhost --node-id 1 \
    raft-cluster --raft-addr 0.0.0.0:9192 --peers "2@localhost:9292,3@localhost:9392" --bootstrap
  chronik-server --kafka-port 9093 --advertised-addr localhost --node-id 2 \
    raft-cluster --raft-addr 0.0.0.0:9292 --peers "1@localhost:9192,3@localhost:9392"
  chronik-server --kafka-port 9094 --advertised-addr localhost --node-id 3 \
    raft-cluster --raft-addr 0.0.0.0:9392 --peers "1@localhost:9192,2@localhost:9292"
`)
	return b.String() + manualIndex()
}

func optionHelp(o *config.Option) string {
	head := "--" + o.Name
	if o.Value != "" {
		head += " " + o.Value
	}
	tail := ""
	if o.Default != "" {
		tail = " (default: " + o.Default + ")"
	}
	var b strings.Builder
	for _, l := range append(wrap(o.Doc+tail, helpWidth), "$"+o.Env) {
		fmt.Fprintf(&b, "  %-31s %s\n", head, l)
		head = ""
	}
	return b.String()
}

// helpWidth is the maximum length of a line of an option's description, in characters. With the option's
// name, the line has up to 115.
const helpWidth = 81

// wrap breaks a text into lines of at most width characters.
func wrap(text string, width int) (lines []string) {
	line := ""
	for _, word := range strings.Fields(text) {
		if line != "" && len(line)+1+len(word) > width {
			lines, line = append(lines, line), ""
		}
		line = strings.TrimSpace(line + " " + word)
	}
	return append(lines, line)
}
