package schemacmd

import (
	"cmp"
	"fmt"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/schemaclient"
)

func importCommand() command.Command {
	return command.Command{
		Name: "import", Run: withRegistry(importSchemas), Confirm: command.Announce,
		Summary:        "copy another registry's schemas with their ids, and its configs; can be repeated",
		Example:        "--from http://localhost:8081 --dry-run",
		AfterInterrupt: "repeat the command to finish the import",
		Options: append(command.OutsideRegistryOptions("from", "the registry to copy"),
			command.String("prefix", "TEXT", "only subjects that begin with TEXT, and what they reference"),
			command.String("schema-context", "NAME", "put the source's default context into this one"),
			command.Bool("no-configs", "leave the configs as they are"),
			command.DryRun()),
	}
}

func importSchemas(r run) error {
	from, url, err := r.OutsideRegistry("from")
	if err != nil {
		return err
	}
	job := schemaclient.Import{From: from, To: r.registry, Prefix: r.CLI.String("prefix"), DryRun: r.CLI.Bool("dry-run"),
		Context: schemaclient.Context(r.CLI.String("schema-context")), NoConfigs: r.CLI.Bool("no-configs"),
		Progress: func(done, total int) { r.Progress.Update("%d of %d subjects", done, total) }}
	if !job.NoConfigs && !r.UsesOutsideRegistry() {
		if job.Topics, err = command.Query(r.Run, r.Client.Topics.Names); err != nil {
			return err
		}
	}
	verb := "would import"
	if !job.DryRun {
		verb = "imported"
		if err := r.Confirm("store the schemas of " + url); err != nil {
			return err
		}
	}
	report, err := job.Run(r.Ctx)
	switch {
	case err != nil && report.Subjects == 0:
		return err
	case err != nil:
		err = fmt.Errorf("the import stopped early: %w; repeat it", err)
	case len(report.Failures) > 0:
		err = fmt.Errorf("%s failed; remove the causes, and repeat the import", term.Plural(len(report.Failures), "item"))
	}
	return cmp.Or(r.Show(struct {
		schemaclient.Report
		Applied bool `json:"applied"`
	}{report, !job.DryRun}, func(s *term.Sheet) {
		s.Line("%s %s, %s and %s from %s; %s already there", verb, term.Plural(report.Imported, "version"),
			term.Plural(report.Deleted, "soft deletion"), term.Plural(report.Configs, "config"),
			term.Plural(report.Subjects, "subject"), term.Plural(report.Unchanged, "version"))
		if len(report.Failures) > 0 {
			s.Row("SUBJECT", "VERSION", "PROBLEM")
		}
		for _, f := range report.Failures {
			s.Row(f.Subject, term.CountText(int64(cmp.Or(f.Version, -1))), f.Error)
		}
	}), err)
}
