package main

import (
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/node"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// standaloneCommand returns the command that runs a single broker: a cluster with one voter.
func standaloneCommand() *cli.Command {
	return &cli.Command{
		Name:               "standalone",
		Usage:              "run a single broker",
		CustomHelpTemplate: helpText(),
		OnUsageError:       term.WrongUsage,
		Action:             func(c *cli.Context) error { return node.Serve(c, config.Standalone) },
	}
}
