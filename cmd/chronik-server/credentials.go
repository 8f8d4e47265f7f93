package main

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/cmd/credentials"
)

// addCredentials gives the flags for TLS and SASL to every command that connects to a node.
func addCredentials(commands []*cli.Command) (added bool) {
	for _, c := range commands {
		connects := slices.ContainsFunc(c.Flags, func(f cli.Flag) bool {
			return f.Names()[0] == "bootstrap-server" || f.Names()[0] == "metrics-server"
		})
		if connects = connects && c.Name != "secure"; connects { // that one has its own credentials
			c.Flags = append(c.Flags, credentials.Flags()...)
		}
		if below := addCredentials(c.Subcommands); connects || below {
			c.CustomHelpTemplate = strings.TrimRight(c.CustomHelpTemplate, "\n") + "\n\n" + credentials.Help()
			added = true
		}
	}
	return added
}
