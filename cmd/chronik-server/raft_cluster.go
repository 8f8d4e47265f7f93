package main

import (
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/node"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// raftClusterCommand returns the command that runs one node of a cluster.
func raftClusterCommand() *cli.Command {
	return &cli.Command{
		Name:               "raft-cluster",
		Usage:              "run one node of a cluster",
		Flags:              optionFlags(true),
		CustomHelpTemplate: helpText(),
		OnUsageError:       term.WrongUsage,
		Action:             func(c *cli.Context) error { return node.Serve(c, config.RaftCluster) },
	}
}
