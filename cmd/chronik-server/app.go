package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/node"
	"chronik/cmd/chronik-server/internal/offline"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
	"chronik/protocol/version"
)

// newApp defines the command line. All options are strings for cli: package config parses and checks
// them, together with the environment and the config file.
func newApp() *cli.App {
	cli.VersionPrinter = func(c *cli.Context) { _ = printVersion(c) }
	app := &cli.App{
		Name:                  "chronik-server",
		Usage:                 "a durable Kafka-compatible broker",
		Version:               version.Number,
		EnableBashCompletion:  true,
		Flags:                 append(optionFlags(false), &cli.GenericFlag{Name: node.OverrideFlag, Value: &node.Overrides{}}),
		CustomAppHelpTemplate: helpText(),
		Action:                func(c *cli.Context) error { return node.Serve(c, config.Standalone) },
		OnUsageError:          term.WrongUsage,
		ExitErrHandler:        func(*cli.Context, error) {},
		Commands:              []*cli.Command{standaloneCommand(), raftClusterCommand(), clusterCommand(), topicCommand(), groupCommand(), transactionCommand(), backupCommand(), userCommand(), aclCommand(), quotaCommand(), faultCommand(), versionCommand(), completionCommand(), offline.VerifyLogCommand(), offline.RepairCommand(), offline.RecoverCommand()},
	}
	addConfirmations(app)
	addCredentials(app.Commands)
	return app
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

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:         "version",
		Usage:        "print the version",
		OnUsageError: term.WrongUsage,
		Action:       printVersion,
	}
}

// printVersion prints the version, also for --version.
func printVersion(c *cli.Context) error {
	_, err := fmt.Fprintln(c.App.Writer, version.Text())
	return err
}
