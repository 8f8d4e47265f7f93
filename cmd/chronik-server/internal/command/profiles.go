package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/profile"
	"chronik/cmd/chronik-server/internal/term"
)

// Profile returns the command profile.
func Profile() Command {
	commands := []Command{
		{
			Name: "create", Args: "NAME", Local: withProfiles(createProfile),
			Summary: "save connection options under a name",
			Example: "prod --bootstrap-server kafka1:9092 --tls --use",
			Options: append(connectionOptions(), Bool("use", "also make it the current profile")),
		},
		{
			Name: "set", Args: "NAME", Local: withProfiles(setProfile), Complete: profileNames,
			Summary: "change options of a profile",
			Example: "prod --sasl-user alice",
			Options: append(connectionOptions(), Repeated("unset", "OPTION", "remove an option")),
		},
		{
			Name: "use", Args: "[NAME]", Local: withProfiles(useProfile), Complete: profileNames,
			Summary: "choose the profile for commands that are given no address",
			Example: "prod",
			Options: []Option{Bool("none", "use no profile")},
		},
		{Name: "list", Local: withProfiles(listProfiles), Summary: "list profiles"},
		{
			Name: "describe", Aliases: []string{"print", "current"}, Args: "[NAME]", Local: withProfiles(describeProfile),
			Summary: "show a profile, by default the current one", Complete: profileNames,
		},
		{
			Name: "delete", Args: "NAME", Local: withProfiles(deleteProfile), Complete: profileNames,
			Summary: "delete a profile, but not the files that it names",
			Example: "prod",
		},
	}
	for i := range commands {
		commands[i].Options = append(commands[i].Options, outputOption())
	}
	return Command{Name: "profile", Summary: "manage named addresses and credentials", Subcommands: commands}
}

func profileNames(*admin.Client, context.Context) ([]string, error) {
	store, err := profile.Open()
	if err != nil {
		return nil, err
	}
	return store.Names()
}

func withProfiles(action func(r *Run, store profile.Store, name string) error) cli.ActionFunc {
	return func(line *cli.Context) error {
		r, err1 := new(Command).newOutput(line)
		store, err2 := profile.Open()
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		return action(r, store, line.Args().First())
	}
}

type profileView struct {
	Name    string          `json:"name"`
	Current bool            `json:"current"`
	File    string          `json:"file"`
	Options profile.Options `json:"options"`
}

func viewProfile(store profile.Store, name string) (profileView, error) {
	options, err1 := store.Load(name)
	current, err2 := store.Current()
	return profileView{name, name == current, store.File(name), options}, cmp.Or(err1, err2)
}

func createProfile(r *Run, store profile.Store, name string) error {
	if _, err := store.Load(name); !errors.Is(err, profile.ErrNotFound) {
		return cmp.Or(err, fmt.Errorf("profile %q already exists; change it with `%s profile set`", name, program))
	}
	return saveProfile(r, store, name, profile.Options{})
}

func setProfile(r *Run, store profile.Store, name string) error {
	options, err := store.Load(name)
	if err != nil {
		return err
	}
	for _, flag := range r.Values("unset") {
		flag = strings.TrimLeft(flag, "-")
		if _, ok := options[flag]; !ok {
			return term.Usage("--unset: profile %s has no option %q", name, flag)
		}
		delete(options, flag)
	}
	return saveProfile(r, store, name, options)
}

// saveProfile adds the options of the command line.
func saveProfile(r *Run, store profile.Store, name string, options profile.Options) (err error) {
	for _, o := range connectionOptions() {
		value := r.CLI.String(o.name())
		switch {
		case !slices.Contains(typedFlags(r.CLI), o.name()):
			continue
		case value == "":
			err = term.Usage("--%s must not be empty", o.name())
		case strings.HasPrefix(o.value, "HOST:PORT"):
			err = CheckAddresses("--"+o.name(), defaultSeeds, strings.Split(value, ","))
		case o.value == "FILE":
			if _, err := os.Stat(value); err != nil {
				return term.Usage("--%s: %v", o.name(), err)
			}
			value, err = filepath.Abs(value)
		}
		if err != nil {
			return err
		}
		options[o.name()] = value
	}
	if err := checkProfile(options); err != nil {
		return err
	}
	if err := store.Save(name, options); err != nil {
		return err
	}
	if r.CLI.Bool("use") {
		return useProfile(r, store, name)
	}
	return describeProfile(r, store, name)
}

func useProfile(r *Run, store profile.Store, name string) error {
	if (name == "") != r.CLI.Bool("none") {
		return term.Usage("specify either a profile or --none")
	}
	if err := store.Use(name); err != nil {
		return err
	}
	if name == "" {
		return r.Show(struct{}{}, func(s *term.Sheet) { s.Line("no profile is current") })
	}
	return describeProfile(r, store, name)
}

func describeProfile(r *Run, store profile.Store, name string) error {
	current, err := store.Current()
	if name+current == "" {
		return cmp.Or(err, fmt.Errorf("no profile is current; choose one with `%s profile use NAME`", program))
	}
	v, err := viewProfile(store, cmp.Or(name, current))
	if err != nil {
		return err
	}
	state := "select it with --profile or `profile use`"
	if v.Current {
		state = "current"
		noteOverride(r)
	}
	return r.Show(v, func(s *term.Sheet) {
		s.Line("profile %s (%s)", v.Name, state)
		s.Row("OPTION", "VALUE")
		for _, flag := range slices.Sorted(maps.Keys(v.Options)) {
			s.Row(flag, v.Options[flag])
		}
	})
}

func noteOverride(r *Run) {
	for _, variable := range []string{profileVariable, serverVariable, "CHRONIK_CLIENT_CONFIG"} {
		if os.Getenv(variable) != "" {
			r.Note("%s is set, and applies instead of the current profile", variable)
		}
	}
}

func listProfiles(r *Run, store profile.Store, _ string) error {
	names, failure := store.Names()
	views := []profileView{}
	for _, name := range names {
		v, err := viewProfile(store, name)
		failure = errors.Join(failure, err)
		if err == nil {
			views = append(views, v)
		}
	}
	noteOverride(r)
	return cmp.Or(failure, r.Show(views, func(s *term.Sheet) {
		s.Row("PROFILE", "CURRENT", "SERVERS", "USER")
		for _, v := range views {
			s.Row(v.Name, map[bool]string{true: "yes"}[v.Current],
				cmp.Or(v.Options["bootstrap-server"], v.Options["command-config"]), v.Options["sasl-user"])
		}
	}))
}

func deleteProfile(r *Run, store profile.Store, name string) error {
	if err := store.Delete(name); err != nil {
		return err
	}
	return r.Show(map[string][]string{"deleted": {name}}, func(s *term.Sheet) { s.Line("deleted profile %s", name) })
}
