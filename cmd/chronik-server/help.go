package main

import (
	"fmt"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/node"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// The options that most nodes need, which --help explains. It only names the others.
var (
	commonOptions     = []string{"config", "data-dir", "kafka-port", "bind-addr", "advertised-addr", "metrics-port", "node-id", "cluster-secret"}
	commonRaftOptions = []string{"raft-addr", "peers", "bootstrap", "join"}
)

const synopsis = `chronik-server: a durable Kafka-compatible broker

  chronik-server [GLOBAL_OPTIONS] [COMMAND]
  chronik-server server.properties [--override KEY=VALUE]...
`

const clusterExample = `
A cluster of three on one machine
  chronik-server --kafka-port 9092 --bind-addr 127.0.0.1 --advertised-addr localhost --node-id 1 \
    raft-cluster --raft-addr 127.0.0.1:9192 --peers "2@localhost:9292,3@localhost:9392" --bootstrap
  chronik-server --kafka-port 9094 --bind-addr 127.0.0.1 --advertised-addr localhost --node-id 2 \
    raft-cluster --raft-addr 127.0.0.1:9292 --peers "1@localhost:9192,3@localhost:9392"
  chronik-server --kafka-port 9096 --bind-addr 127.0.0.1 --advertised-addr localhost --node-id 3 \
    raft-cluster --raft-addr 127.0.0.1:9392 --peers "1@localhost:9192,2@localhost:9292"
`

// helpText returns the output of --help: the common options, the names of the others, and the commands.
func helpText() string {
	var others []string
	for _, o := range config.Options {
		if !slices.Contains(commonOptions, o.Name) && !slices.Contains(commonRaftOptions, o.Name) {
			others = append(others, "--"+o.Name)
		}
	}
	others = append(others, "--"+node.OverrideFlag, "--"+node.CheckFlag)
	return synopsis +
		"\nCommon options of a node, before the command\n" + briefHelp(commonOptions) +
		"\nCommon options of raft-cluster, after it\n" + briefHelp(commonRaftOptions) +
		"\nOther options; chronik-server standalone --help explains all, with their environment variables\n" + nameList(others) +
		"\nCommands\n" + commands().List() + command.HelpEntry("help TOPIC", "print a page of the manual; the topics are listed below") +
		clusterExample + manualIndex()
}

// nodeHelpText returns the help of the commands that run a node: all options by group, with their defaults and
// environment variables.
func nodeHelpText() string {
	var b strings.Builder
	b.WriteString(synopsis + "\n" + nodeCommandList() + `
Global options go before the command, options of raft-cluster after it. Every option can also be set by its
environment variable, or as key=value in the config file. Kafka's broker configs are set in that file, as KAFKA_*
or KAFKA_CFG_* variables, or with --override KEY=VALUE. The command line overrides CHRONIK_* variables, these
override KAFKA_* variables, and these override the file. Add --check-config to check the settings and exit;
that is safe beside a running node.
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
			b.WriteString(optionHelp(&o, "$"+o.Env))
		}
	}
	return b.String() + clusterExample + "\nSee also: chronik-server help configuration\n"
}

func nodeCommandList() string {
	nodes := commands()
	nodes.Subcommands = slices.DeleteFunc(nodes.Subcommands, func(c command.Command) bool { return c.NodeHelp == nil })
	return "Commands that run a node\n" + nodes.List()
}

// briefHelp explains the named options, without their environment variables.
func briefHelp(names []string) (text string) {
	for _, name := range names {
		text += optionHelp(config.FindOption(name))
	}
	return text
}

// nameList formats names as an indented paragraph.
func nameList(names []string) string {
	return "  " + strings.Join(term.Wrap(strings.Join(names, ", "), 113), "\n  ") + "\n"
}

func optionHelp(o *config.Option, notes ...string) string {
	head := "--" + o.Name
	if o.Value != "" {
		head += " " + o.Value
	}
	tail := ""
	if o.Default != "" {
		tail = " (default: " + o.Default + ")"
	}
	return command.HelpEntry(head, append([]string{o.Doc + tail}, notes...)...)
}
