package schemacmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

func configCommand() command.Command {
	return command.Command{
		Name: "config", Args: "[SUBJECT]", Run: withRegistry(configure), Complete: command.SubjectNames,
		Spellings: []command.Spelling{command.Alias("--level", "--compatibility")},
		Summary:   "show or change the config and mode of a subject, a context (:.NAME:) or the registry",
		Example:   "orders-value --compatibility FULL",
		Options: []command.Option{
			command.String("compatibility", "LEVEL", "BACKWARD, FORWARD or FULL, each also with _TRANSITIVE, or NONE"),
			command.String("policy", "STRICT|LENIENT", "whether a JSON Schema may add and remove optional properties"),
			command.String("compatibility-group", "PROPERTY", "compare only versions that agree in this metadata property"),
			command.Bool("normalize", "normalize all new schemas; --normalize=false ends that"),
			command.Bool("reset", "inherit the config again"),
			command.String("mode", "MODE", "READWRITE, READONLY, READONLY_OVERRIDE or IMPORT"),
			command.Bool("force", "allow IMPORT where there are schemas"),
			command.Bool("reset-mode", "inherit the mode again"),
		},
	}
}

// wanted returns the config and mode that the options request.
func (r run) wanted() (c schemaapi.Config, mode schemaapi.Mode, err error) {
	line := r.CLI
	word := func(flag string) string { return strings.ToUpper(strings.ReplaceAll(line.String(flag), "-", "_")) }
	for _, flag := range []string{"compatibility", "policy", "compatibility-group", "mode"} {
		if line.IsSet(flag) && word(flag) == "" {
			return c, "", term.Usage("--%s must not be empty", flag)
		}
	}
	if line.IsSet("compatibility") {
		c.Level, err = schema.ParseLevel(word("compatibility"))
	}
	if line.IsSet("policy") && err == nil {
		c.Policy, err = schema.ParsePolicy(word("policy"))
	}
	if line.IsSet("normalize") {
		c.Normalize = new(line.Bool("normalize"))
	}
	c.Group, mode = line.String("compatibility-group"), schemaapi.Mode(word("mode"))
	switch {
	case err != nil:
		err = term.Usage("%v", err)
	case !slices.Contains([]schemaapi.Mode{"", schemaapi.ReadWrite, schemaapi.ReadOnly, schemaapi.ReadOnlyOverride, schemaapi.Import}, mode):
		err = term.Usage("invalid --mode %q; use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT", mode)
	case line.Bool("reset") && c != schemaapi.Config{}, line.Bool("reset-mode") && mode != "":
		err = term.Usage("either set or reset a config or mode")
	}
	return c, mode, err
}

func (r run) changeMode(mode schemaapi.Mode) (err error) {
	if r.CLI.Bool("reset-mode") {
		err = r.registry.DeleteMode(r.Ctx, r.subject)
	} else if mode != "" {
		err = r.registry.SetMode(r.Ctx, r.subject, mode, r.CLI.Bool("force"))
	}
	if mode == schemaapi.Import && !r.CLI.Bool("force") && schemaclient.Is(err, schemaapi.NotPermitted) {
		return fmt.Errorf("%w (here: --force)", err)
	}
	return err
}

func (r run) changeConfig(c schemaapi.Config) error {
	switch {
	case r.CLI.Bool("reset"):
		return r.registry.DeleteConfig(r.Ctx, r.subject)
	case c != schemaapi.Config{}:
		return r.registry.SetConfig(r.Ctx, r.subject, c)
	}
	return nil
}

func configure(r run) error {
	config, mode, err := r.wanted()
	if err != nil {
		return err
	}
	steps := []func() error{func() error { return r.changeMode(mode) }, func() error { return r.changeConfig(config) }}
	if mode == schemaapi.ReadOnly || mode == schemaapi.ReadOnlyOverride { // change the config while it is still writable
		slices.Reverse(steps)
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	if _, name := schemaapi.SplitSubject(r.subject); name != "" {
		if _, err := r.registry.Versions(r.Ctx, r.subject, true); schemaclient.Is(err, schemaapi.SubjectNotFound) {
			r.Note("subject %q has no versions yet", r.subject)
		}
	}
	return r.showConfig()
}

func (r run) showConfig() error {
	config, err1 := r.registry.Config(r.Ctx, r.subject)
	own, err2 := r.registry.OwnConfig(r.Ctx, r.subject)
	mode, err3 := r.registry.Mode(r.Ctx, r.subject)
	ownMode, err4 := r.registry.OwnMode(r.Ctx, r.subject)
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return err
	}
	result := struct {
		Subject         string           `json:"subject"`
		Config          schemaapi.Config `json:"config"`
		ConfigInherited bool             `json:"config_inherited"`
		Mode            schemaapi.Mode   `json:"mode"`
		ModeInherited   bool             `json:"mode_inherited"`
	}{r.subject, config, own == schemaapi.Config{}, mode, ownMode != mode}
	return r.Show(result, func(s *term.Sheet) {
		source := map[bool]string{true: " (inherited)"}
		s.Row("compatibility", string(config.Level)+source[result.ConfigInherited])
		s.Row("policy", cmp.Or(config.Policy, schema.Strict))
		s.Row("compatibility group", config.Group)
		s.Row("normalize", config.Normalize != nil && *config.Normalize)
		s.Row("mode", string(mode)+source[result.ModeInherited])
		if cmp.Or(config.DefaultMetadata, config.OverrideMetadata) != nil || cmp.Or(config.DefaultRuleSet, config.OverrideRuleSet) != nil {
			s.Line("-o json also shows the metadata and rules for new versions")
		}
	})
}
