package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/accesscmd"
	"chronik/cmd/chronik-server/internal/applycmd"
	"chronik/cmd/chronik-server/internal/clustercmd"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/datacmd"
	"chronik/cmd/chronik-server/internal/linkcmd"
	"chronik/cmd/chronik-server/internal/node"
	"chronik/cmd/chronik-server/internal/offline"
	"chronik/cmd/chronik-server/internal/schemacmd"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
	"chronik/protocol/version"
)

// commands returns the tree of all commands, in the order of --help.
func commands() *command.Command {
	return &command.Command{Subcommands: []command.Command{
		nodeCommand("standalone", "run a single broker; the default command", config.Standalone),
		nodeCommand("raft-cluster", "run one node of a cluster", config.RaftCluster),
		clustercmd.Cluster(),
		datacmd.Topic(),
		datacmd.Group(),
		datacmd.Transaction(),
		schemacmd.Schema(),
		datacmd.Table(),
		datacmd.Backup(),
		linkcmd.Link(),
		accesscmd.User(),
		accesscmd.Token(),
		accesscmd.ACL(),
		accesscmd.Quota(),
		applycmd.Apply(),
		applycmd.Export(),
		clustercmd.Fault(),
		command.Profile(),
		{Name: "version", Summary: "print the version", Local: printVersion},
		completionCommand(),
		offline.VerifyLog(),
		offline.Repair(),
		offline.Recover(),
	}}
}

// nodeCommand returns a command that runs a node.
func nodeCommand(name, summary string, mode config.Mode) command.Command {
	c := command.Command{Name: name, Summary: summary, NodeHelp: nodeHelpText,
		Local: func(c *cli.Context) error { return node.Serve(c, mode) }}
	if mode == config.RaftCluster {
		for _, f := range optionFlags(true) {
			c.Options = append(c.Options, command.Option{Flag: f.(cli.DocGenerationFlag)})
		}
	}
	return c
}

// newApp defines the command line. All options are strings for cli: package config parses and checks
// them, together with the environment and the config file.
func newApp(args ...string) *cli.App {
	cli.VersionPrinter = func(c *cli.Context) { _ = printVersion(c) }
	flags := append(optionFlags(false), &cli.GenericFlag{Name: node.OverrideFlag, Value: &node.Overrides{}},
		&cli.BoolFlag{Name: node.CheckFlag}, &cli.BoolFlag{Name: node.DataDirFlag, Hidden: true})
	return &cli.App{
		Name:                  "chronik-server",
		Usage:                 "a durable Kafka-compatible broker",
		Version:               version.Number,
		EnableBashCompletion:  true,
		Flags:                 flags,
		CustomAppHelpTemplate: helpText(),
		Action:                func(c *cli.Context) error { return node.Serve(c, config.Standalone) },
		OnUsageError:          term.WrongUsage,
		ExitErrHandler:        func(*cli.Context, error) {},
		Commands:              commands().Build(args...),
	}
}

// optionFlags returns the global options, or those of raft-cluster.
func optionFlags(raft bool) []cli.Flag {
	var out []cli.Flag
	for _, o := range config.Options {
		switch {
		case o.Raft != raft:
		case o.Type == config.TypeBoolean:
			out = append(out, &cli.BoolFlag{Name: o.Name, Usage: o.Doc, Category: o.Group})
		default:
			out = append(out, &cli.StringFlag{Name: o.Name, Usage: o.Doc, Category: o.Group})
		}
	}
	return out
}

// printVersion prints the version, also for --version.
func printVersion(c *cli.Context) error {
	_, err := fmt.Fprintln(c.App.Writer, version.Text())
	return err
}
