package schemacmd

import (
	"fmt"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

func registerCommand() command.Command {
	return command.Command{
		Name: "register", Aliases: []string{"create"}, Args: "SUBJECT FILE", Run: withRegistry(register), Complete: command.SubjectNames,
		Spellings: []command.Spelling{command.Alias("--schema --file", "FILE")},
		Summary:   "add a schema to a subject, unless it is there already",
		Details:   fileHelp,
		Example:   "orders-value order.avsc",
		Options: append(fileOptions(), command.Bool("normalize", "ignore orders that have no meaning"),
			command.Repeated("metadata", "KEY=VALUE", "set a metadata property")),
	}
}

func register(r run) error {
	d, err := r.readFile(r.CLI.Args().Get(1))
	if err != nil {
		return err
	}
	for _, text := range r.Values("metadata") {
		key, value, ok := strings.Cut(text, "=")
		if !ok || key == "" {
			return term.Usage("invalid --metadata %q; use KEY=VALUE", text)
		}
		d.Metadata = schema.MergeMetadata(d.Metadata, &schema.Metadata{Properties: map[string]string{key: value}})
	}
	verdict, _ := r.registry.Check(r.Ctx, r.subject, 0, d) // only for its warnings
	s, err := r.registry.Register(r.Ctx, r.subject, d, r.CLI.Bool("normalize"))
	if err != nil {
		return err
	}
	for _, message := range verdict.Messages {
		if strings.HasPrefix(message, schemaapi.WarningPrefix) {
			r.Note("%s", message)
		}
	}
	return r.Show(rowOf(s), func(t *term.Sheet) {
		t.Line("the schema is version %d of subject %s, with id %d", s.Version, s.Subject, s.ID)
	})
}

func deleteCommand() command.Command {
	return command.Command{
		Name: "delete", Args: "SUBJECT", Run: withRegistry(remove), Complete: command.SubjectNames, Confirm: command.Ask,
		Summary: "soft-delete a subject or a version; its records can still be decoded",
		Example: "orders-value --version 1",
		Options: []command.Option{
			versionOption("only this version"),
			command.Bool("permanent", "delete what is soft-deleted for good; its records may become unreadable"),
		},
	}
}

func remove(r run) error {
	permanent := r.CLI.Bool("permanent")
	all, err := r.registry.Versions(r.Ctx, r.subject, true)
	if err != nil {
		return err
	}
	live, err := r.registry.Versions(r.Ctx, r.subject, false)
	if err != nil && !schemaclient.Is(err, schemaapi.SubjectNotFound) {
		return err
	}
	how, chosen := "permanently delete", all
	if !permanent && len(live) > 0 {
		how, chosen = "soft-delete", live
	}
	if r.version == schemaclient.Latest && len(chosen) > 0 { // pin it: the latest may change during the prompt
		r.version = slices.Max(chosen)
	}
	what, isLive := fmt.Sprintf("subject %q (%s)", r.subject, term.Plural(len(chosen), "version")), len(live) > 0
	if r.version != 0 {
		what, isLive = fmt.Sprintf("version %d of subject %q", r.version, r.subject), slices.Contains(live, r.version)
	}
	switch {
	case r.version != 0 && !slices.Contains(all, r.version):
		return fmt.Errorf("%s does not exist", what)
	case permanent && isLive:
		return fmt.Errorf("%s must be soft-deleted first; run the command without --permanent", what)
	case !permanent && !isLive:
		return fmt.Errorf("%s is already soft-deleted; add --permanent to delete it for good", what)
	}
	if err := r.Confirm(how + " " + what); err != nil {
		return err
	}
	deleted, err := r.registry.Delete(r.Ctx, r.subject, r.version, permanent)
	if err != nil {
		return err
	}
	return r.Show(struct {
		Subject   string  `json:"subject"`
		Deleted   []int32 `json:"deleted"`
		Permanent bool    `json:"permanent"`
	}{r.subject, append([]int32{}, deleted...), permanent}, func(s *term.Sheet) {
		s.Line("%sd %s of subject %s: %s", how, term.Plural(len(deleted), "version"), r.subject, term.IDText(deleted))
	})
}
