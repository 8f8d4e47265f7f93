package main

import (
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/protocol/config"
)

// newApp defines the command line. All options are strings for cli: package config parses and checks
// them, together with the environment and the config file.
func newApp() *cli.App {
	cli.VersionPrinter = func(c *cli.Context) { _ = printVersion(c) }
	app := &cli.App{
		Name:                  "chronik-server",
		Usage:                 "a durable Kafka-compatible broker",
		Version:               version,
		EnableBashCompletion:  true,
		Flags:                 append(optionFlags(false), &cli.GenericFlag{Name: overrideFlag, Value: &overrides{}}),
		CustomAppHelpTemplate: helpText(),
		Action:                func(c *cli.Context) error { return serve(c, config.Standalone) },
		OnUsageError:          wrongUsage,
		ExitErrHandler:        func(*cli.Context, error) {},
		Commands:              []*cli.Command{standaloneCommand(), raftClusterCommand(), clusterCommand(), topicCommand(), groupCommand(), transactionCommand(), backupCommand(), userCommand(), aclCommand(), quotaCommand(), faultCommand(), versionCommand(), completionCommand(), verifyLogCommand(), repairCommand(), recoverCommand()},
	}
	addConfirmations(app)
	addCredentials(app.Commands)
	return app
}

func wrongUsage(c *cli.Context, err error, _ bool) error {
	return usage("%s; see %s --help", misread(err), c.Command.HelpName)
}

// misread rewords an error of package flag in the style of args.go.
func misread(err error) string {
	what, name, _ := strings.Cut(err.Error(), ": -")
	if len(name) > 1 {
		name = "-" + name
	}
	switch what {
	case "flag provided but not defined":
		return "unknown option -" + name
	case "flag needs an argument":
		return "-" + name + " requires a value"
	}
	return err.Error()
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

// given returns the options that the command line contains.
func given(c *cli.Context) map[string]string {
	flags := map[string]string{}
	for _, o := range config.Options {
		switch {
		case !c.IsSet(o.Name):
		case o.Type == config.TypeBoolean:
			flags[o.Name] = map[bool]string{true: "true", false: "false"}[c.Bool(o.Name)]
		default:
			flags[o.Name] = c.String(o.Name)
		}
	}
	return flags
}
