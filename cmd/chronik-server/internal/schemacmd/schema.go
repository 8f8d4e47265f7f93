package schemacmd

import (
	"slices"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/schemaclient"
)

// Schema returns the command schema.
func Schema() command.Command {
	commands := []command.Command{listCommand(), getCommand(), registerCommand(), checkCommand(), diffCommand(),
		deleteCommand(), configCommand(), importCommand()}
	for i := range commands {
		commands[i].Options = append(commands[i].Options, command.RegistryOptions()...)
	}
	return command.Command{Name: "schema", Aliases: []string{"schemas"}, Summary: "manage the schema registry", Subcommands: commands}
}

// run is a command's run with its registry.
type run struct {
	*command.Run
	registry *schemaclient.Client
	subject  string // the first argument
	version  int32  // --version, or 0
}

func withRegistry(action func(run) error) func(*command.Run) error {
	return func(base *command.Run) (err error) {
		r := run{Run: base, subject: base.CLI.Args().First()}
		if slices.Contains(r.CLI.Args().Slice(), "") { // an unset variable must not select the whole registry
			return term.Usage("an argument is empty")
		}
		if r.CLI.IsSet("version") {
			if r.version, err = schemaclient.ParseVersion(r.CLI.String("version")); err != nil {
				return term.Usage("--version: %v", err)
			}
		}
		if r.registry, err = r.Registry(); err != nil {
			return err
		}
		return action(r)
	}
}

func versionOption(usage string) command.Option { return command.Once("version", "N|latest", usage) }
