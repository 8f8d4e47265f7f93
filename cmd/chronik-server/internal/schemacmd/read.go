package schemacmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// concurrency is the number of requests in flight for a list.
const concurrency = 8

func listCommand() command.Command {
	return command.Command{
		Name: "list", Args: "[SUBJECT]", Run: withRegistry(list), Complete: command.SubjectNames,
		Summary: "list subjects with their latest version, or the versions of one",
		Options: []command.Option{
			command.String("prefix", "TEXT", "only subjects that begin with TEXT"),
			command.Bool("deleted", "include what is soft-deleted"),
		},
	}
}

// versionRow is a version without its schema.
type versionRow struct {
	Subject string      `json:"subject"`
	Version int32       `json:"version"`
	ID      int32       `json:"id"`
	GUID    string      `json:"guid"`
	Type    schema.Type `json:"type"`
	Deleted bool        `json:"deleted"`
}

func rowOf(s schemaapi.Schema) versionRow {
	return versionRow{s.Subject, s.Version, s.ID, s.GUID, s.Type, s.Deleted}
}

// fetch returns a live version or, failing that and if deleted is set, a soft-deleted one. It sets Deleted even if the
// registry does not.
func (r run) fetch(subject string, version int32, deleted bool) (schemaapi.Schema, error) {
	s, err := r.registry.Version(r.Ctx, subject, version, false)
	if deleted && schemaclient.Is(err, schemaapi.SubjectNotFound, schemaapi.VersionNotFound) {
		s, err = r.registry.Version(r.Ctx, subject, version, true)
		s.Deleted = true
	}
	return s, err
}

func list(r run) (err error) {
	deleted := r.CLI.Bool("deleted")
	subjects := []string{r.subject}
	versions := []int32{schemaclient.Latest}
	switch {
	case r.subject == "":
		subjects, err = r.registry.Subjects(r.Ctx, r.CLI.String("prefix"), deleted)
	case r.CLI.IsSet("prefix"):
		err = term.Usage("--prefix cannot be combined with a subject")
	default:
		versions, err = r.registry.Versions(r.Ctx, r.subject, deleted)
	}
	if err != nil {
		return err
	}
	rows := make([]versionRow, len(subjects)*len(versions))
	failures := make([]error, len(rows))
	all, ctx := errgroup.WithContext(r.Ctx)
	all.SetLimit(concurrency)
	for i := range rows {
		row := &rows[i]
		*row = versionRow{Subject: subjects[i/len(versions)], Version: versions[i%len(versions)], ID: -1}
		if ctx.Err() != nil {
			continue
		}
		all.Go(func() error {
			s, err := r.fetch(row.Subject, row.Version, deleted)
			if err == nil {
				*row = rowOf(s)
				return nil
			}
			failures[i] = fmt.Errorf("subject %q: %w", row.Subject, err)
			if schemaclient.Unavailable(err) {
				_, err = r.registry.Config(ctx, "") // stop only if more than this subject fails
				return err
			}
			return nil
		})
	}
	_ = all.Wait() // failures has the cause
	return cmp.Or(r.Show(rows, func(s *term.Sheet) {
		s.Row("SUBJECT", "VERSION", "ID", "TYPE")
		for _, row := range rows {
			version := term.CountText(int64(row.Version))
			if row.Deleted {
				version += " (deleted)"
			}
			s.Row(row.Subject, version, term.CountText(int64(row.ID)), row.Type)
		}
	}), cmp.Or(failures...), r.Ctx.Err())
}

func getCommand() command.Command {
	return command.Command{
		Name: "get", Aliases: []string{"describe"}, Args: "[SUBJECT]", Run: withRegistry(get), Complete: command.SubjectNames,
		Summary: "print a schema; -o json adds its id, references and metadata",
		Example: "orders-value --version 1",
		Options: []command.Option{
			versionOption("the version; by default the latest"),
			command.Bool("deleted", "also find a soft-deleted version"),
			command.Int("id", "N", "find it by id instead"),
			command.String("schema-context", "NAME", "the context of --id"),
			command.String("guid", "GUID", "find it by GUID instead"),
		},
	}
}

func (r run) selected() (s schemaapi.Schema, err error) {
	byID, byGUID := r.CLI.IsSet("id"), r.CLI.IsSet("guid")
	switch {
	case (byID && byGUID) || (byID || byGUID) == (r.subject != "") || (r.subject == "" && r.version != 0):
		return s, term.Usage("specify one of SUBJECT [--version N], --id and --guid")
	case r.CLI.IsSet("schema-context") && !byID:
		return s, term.Usage("--schema-context requires --id; write a subject as :.CONTEXT:NAME")
	case byID:
		id, err := r.Number("id", 1, math.MaxInt32)
		if err != nil {
			return s, err
		}
		return r.registry.ByID(r.Ctx, schemaclient.Context(r.CLI.String("schema-context")), int32(id))
	case byGUID:
		guid, err := schema.ParseGUID(r.CLI.String("guid"))
		if err != nil {
			return s, term.Usage("--guid: %v", err)
		}
		return r.registry.ByGUID(r.Ctx, guid)
	}
	return r.fetch(r.subject, r.version, r.CLI.Bool("deleted"))
}

func get(r run) error {
	s, err := r.selected()
	if err != nil {
		return err
	}
	if r.Format != "table" {
		s.Subject = r.subject
		return r.Show(s, nil)
	}
	if parsed, err := r.registry.Parse(r.Ctx, s); err == nil { // otherwise, the stored text will do
		s.Text = parsed.Indented()
	}
	if s.Version > 0 {
		r.Note("version %d, id %d, %s", s.Version, s.ID, s.Type)
	}
	for _, ref := range s.References {
		r.Note("reference %s=%s@%d", ref.Name, ref.Subject, ref.Version)
	}
	if term.IsTerminal(r.Out) {
		s.Text = term.PrintableLines(s.Text)
	}
	_, err = fmt.Fprintln(r.Out, strings.TrimSpace(s.Text))
	return err
}

func diffCommand() command.Command {
	return command.Command{
		Name: "diff", Args: "SUBJECT [OLD] [NEW]", Run: withRegistry(diff), Complete: command.SubjectNames,
		Summary: "compare two versions, or a version and a file",
		Details: "OLD and NEW are each a version or a file. Without either, it compares the last two versions. " +
			"With one, it compares that version with the latest, or the latest with that file.",
		Example: "orders-value latest order.avsc",
		Options: append(fileOptions(), command.Bool("exit-code", "exit with 1 if they differ")),
	}
}

// sides returns the arguments OLD and NEW, with defaults for those omitted.
func (r run) sides() ([]string, error) {
	sides := r.CLI.Args().Tail()
	switch len(sides) {
	case 0:
		all, err := r.registry.Versions(r.Ctx, r.subject, false)
		if err != nil || len(all) < 2 {
			return nil, cmp.Or(err, fmt.Errorf("subject %q has only one version; name a file to compare it with", r.subject))
		}
		return []string{fmt.Sprint(all[len(all)-2]), fmt.Sprint(all[len(all)-1])}, nil
	case 1:
		sides = append(sides, "latest")
		if _, err := schemaclient.ParseVersion(sides[0]); err != nil {
			slices.Reverse(sides)
		}
	}
	return sides, nil
}

func (r run) side(name string) (label, text string, err error) {
	s := schemaapi.Schema{Subject: r.subject}
	if version, notVersion := schemaclient.ParseVersion(name); notVersion == nil {
		s, err = r.fetch(r.subject, version, version != schemaclient.Latest)
		name = fmt.Sprintf("%s@%d", r.subject, s.Version)
	} else {
		s.Definition, err = r.readFile(name)
	}
	if err == nil {
		text, err = r.registry.Text(r.Ctx, s)
	}
	return name, text, err
}

func diff(r run) error {
	sides, err := r.sides()
	if err != nil {
		return err
	}
	var texts [2]string
	for i := range texts {
		if sides[i], texts[i], err = r.side(sides[i]); err != nil {
			return err
		}
	}
	lines := schemaclient.Diff(texts[0], texts[1], 3)
	err = r.Show(struct {
		Old   string                  `json:"old"`
		New   string                  `json:"new"`
		Lines []schemaclient.DiffLine `json:"lines"`
	}{sides[0], sides[1], lines}, func(s *term.Sheet) {
		if len(lines) == 0 {
			r.Note("%s and %s are the same", sides[0], sides[1])
			return
		}
		s.Line("--- %s", sides[0])
		s.Line("+++ %s", sides[1])
		for _, line := range lines {
			s.Line("%v", line)
		}
	})
	if err == nil && len(lines) > 0 && r.CLI.Bool("exit-code") {
		return &term.ExitError{Code: term.ExitRefused}
	}
	return err
}
