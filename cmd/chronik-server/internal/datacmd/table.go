package datacmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

// Table returns the command table.
func Table() command.Command {
	id := command.String("id", "ID", "which table, if deleted topics had the same name")
	return command.Command{
		Name:    "table",
		Aliases: []string{"tables"},
		Summary: "manage the Iceberg tables of topics",
		Subcommands: []command.Command{
			{
				Name: "list", Args: "[TOPIC...]", Run: listTables, Complete: command.TopicNames,
				Summary: "show each table's lag and rows, and how to query it with DuckDB, pyiceberg or Spark",
				Details: "A topic has a table if " + config.TableEnable + " is true. With topics, it also shows where the files are.",
			},
			{
				Name: "attach", Args: "TOPIC", Run: attachTable, Confirm: command.Ask, Complete: command.TopicNames,
				Summary: "continue the table of a deleted or diverged topic with the records of TOPIC",
				Details: "It sets " + config.TableEnable + ". If TOPIC has a table already, that one leaves the catalog and keeps its files.",
				Example: "orders",
				Options: []command.Option{
					command.String("from", "TOPIC", "the topic that had the table, if it had another name"),
					id,
					command.DryRun(),
				},
			},
			{
				Name: "publish", Args: "[TOPIC]", Run: publishTables, Confirm: command.Ask, Complete: command.TopicNames,
				Summary: "let a restored or copied cluster write to the outside catalog, or replace a table there",
				Details: "The tables take over the entries of the original cluster, which is refused from then on. No files are deleted.",
				Options: []command.Option{
					command.Bool("replace", "also replace entries that belong to other tables, were changed, or are unreadable"),
				},
			},
			{
				Name: "erase", Args: "TOPIC", Run: eraseRows, Confirm: command.Ask, Complete: command.TopicNames,
				Summary: "erase a table's rows by key or by time, also from its history",
				Details: "It says when the last copy will be gone. The topic keeps its records.",
				Example: "orders --key ada",
				Timeout: 24 * time.Hour, WaitsFor: "the search, and then the erasure",
				AfterInterrupt: "the erasure may be incomplete; run the command again",
				Options: []command.Option{
					command.Repeated("key", "KEY", "erase the rows with this key; give a key with a schema as JSON"),
					command.Repeated("keys-file", "FILE", "read a key from each line of FILE; - is standard input"),
					command.StringOr("key-format", "FORMAT", "text", "how keys are written: text, hex or base64"),
					command.String("before", "TIME", "erase the rows older than a date, or an age such as 30d"),
					id,
					command.DryRun(),
				},
			},
			{
				Name: "repair", Args: "TOPIC", Run: repairTable, Confirm: command.Ask, Complete: command.TopicNames,
				Summary: "continue a table without its lost or corrupt files, and refill their rows",
				Details: "It reads every file. Rows come back from other files and from the topic, unless they were erased or have expired.",
				Example: "orders",
				Timeout: 24 * time.Hour, WaitsFor: "the check, and then the repair",
				AfterInterrupt: "a refill that has begun continues; run the command again to wait for it",
				Options: []command.Option{
					command.Bool("allow-erased", "repair even if that may bring back erased rows"),
					id,
					command.DryRun(),
				},
			},
			{
				Name: "drop", Args: "TOPIC", Run: dropTable, Confirm: command.Ask, Complete: command.TopicNames,
				Summary: "delete a table's rows and files, also after its topic was deleted",
				Details: "The files are deleted after object.store.delete.delay.ms, or at once from a data directory. If " + config.TableEnable +
					" is still true, a new table starts at the log start. Files that a restore point needs stay until that point is deleted.",
				Example: "orders",
				Options: []command.Option{
					id,
				},
			},
		},
	}
}

func listTables(r *command.Run) error {
	topics := r.CLI.Args().Slice()
	list, err := command.Query(r, func(ctx context.Context) (*admin.TableList, error) { return r.Client.Tables.List(ctx, topics...) })
	if err != nil {
		return err
	}
	var missing error
	for _, name := range topics {
		if missing == nil && !slices.ContainsFunc(list.Tables, func(t admin.Table) bool { return t.Topic == name }) {
			_, err := fetchTopic(r, name)
			missing = cmp.Or(err, fmt.Errorf("topic %q has no table; set its config %s=true", name, config.TableEnable))
		}
	}
	if missing != nil && len(list.Tables) == 0 {
		return missing
	}
	queries := list.Queries()
	err = r.Show(struct {
		*admin.TableList
		admin.TableQueries
	}{list, queries}, func(s *term.Sheet) {
		if len(list.Tables) == 0 {
			s.Line("no tables are visible; a topic gets one with the config %s=true", config.TableEnable)
			return
		}
		showTables(s, list.Tables, len(topics) > 0)
		for _, q := range queries.Queries {
			s.Line("")
			s.Line("%s:", q.Engine)
			s.Lines("%s", q.Text)
		}
		for i, note := range queries.Notes {
			if i == 0 {
				s.Line("")
			}
			s.Line("%s", note)
		}
	})
	return cmp.Or(err, missing)
}

func showTables(s *term.Sheet, tables []admin.Table, locations bool) {
	s.Row("TOPIC", "STATE", "LAG", "ROWS", "BAD ROWS", "FILES", "SIZE", "LAST COMMIT")
	for _, t := range tables {
		s.Row(t.Topic, t.State, term.CountText(t.Lag), t.Rows, t.BadRows, t.Files, term.SizeText(t.SizeBytes), ago(t.CommittedMs))
	}
	for _, t := range tables {
		if t.Stalled {
			s.Line("%s: stalled; see `cluster doctor`", t.Topic)
		}
		if t.Missed > 0 {
			s.Line("%s: missed %s", t.Topic, term.Plural(t.Missed, "offset"))
		}
		if t.Diverged > 0 {
			s.Line("%s: keeps the rows of %s that the log has lost", t.Topic, term.Plural(t.Diverged, "offset"))
		}
		if t.Gap != "" {
			s.Line("%s: last gap %s: %s", t.Topic, ago(t.GapMs), t.Gap)
		}
		changes := func(kind string, newest []string, count int) {
			for _, change := range newest {
				s.Line("%s: %s: %s", t.Topic, kind, change)
			}
			if more := count - len(newest); more > 0 && len(newest) > 0 { // without Read, there is only the count
				s.Line("%s: %s; the console shows all", t.Topic, term.Plural(more, "older "+kind))
			}
		}
		changes("split column", t.Splits, t.SplitCount)
		changes("renamed or replaced field", t.Renames, t.RenameCount)
		for _, r := range t.BadRowReasons {
			if locations || t.MostlyBad {
				s.Line("%s: %s, last %s: %s", t.Topic, term.Plural(r.Rows, "row"), ago(r.LastMs), r.Reason)
			}
		}
		// A deleted topic's table is not in the catalog, so its location is always shown.
		if t.State == admincall.TableOrphaned || (locations && t.State != admincall.TableDropping) {
			s.Line("%s (%s): id %s, at %s", t.Topic, t.State, t.ID, term.Dash(t.Location+t.Metadata))
		}
	}
}

func ago(ms int64) string {
	if ms <= 0 {
		return ""
	}
	return term.Roughly(max(time.Since(time.UnixMilli(ms)), 0)) + " ago"
}

func dropTable(r *command.Run) error {
	t, err := command.Query(r, func(ctx context.Context) (admincall.Table, error) {
		return r.Client.Tables.PlanDrop(ctx, r.CLI.Args().First(), r.CLI.String("id"))
	})
	if err != nil {
		return err
	}
	what := fmt.Sprintf("the table of topic %q with its %s", t.Topic, term.Plural(t.Rows, "row"))
	if t.State == admincall.TableOrphaned {
		what = fmt.Sprintf("the table of the deleted topic %q with its %s", t.Topic, term.Plural(t.Rows, "row"))
	}
	if t.State.Enabled() {
		r.Note("%s is true, so a new table starts at the log start, with only the records that the topic still has",
			config.TableEnable)
	}
	if _, err := r.Apply("drop "+what, func(ctx context.Context) error { return r.Client.Tables.Drop(ctx, t) }); err != nil {
		return err
	}
	return r.Show(map[string]admincall.Table{"dropped": t}, func(s *term.Sheet) {
		s.Line("dropped %s; an object store keeps its files for object.store.delete.delay.ms", what)
	})
}

// keptTables reports how deleting topics affects their Iceberg tables, which outlive them. It maps each topic to the state
// of its table before the deletion.
type keptTables map[string]admin.Table

// listed returns the tables of all topics that have had this name, or nil on an error.
func (keptTables) listed(ctx context.Context, r *command.Run, topic string) []admin.Table {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout/4)
	defer cancel()
	list, err := r.Client.Tables.List(ctx, topic)
	if err != nil {
		return nil
	}
	return list.Tables
}

func (k keptTables) noteBefore(ctx context.Context, r *command.Run, topic string) {
	own := r.Client.Tables.OfTopic(ctx, topic)
	if own == nil {
		return
	}
	r.Note("the Iceberg table of %s leaves the catalog, but its files (%s, %s) stay until it is dropped or attached; see %s",
		topic, term.Plural(own.Rows, "row"), term.SizeText(own.SizeBytes), r.Suggest("table list %s", topic))
	for _, t := range k.listed(ctx, r, topic) {
		if t.ID != own.ID {
			continue
		}
		k[topic] = t
		if t.Lag != 0 {
			r.Note("warning: the table is %s, with %s; records that it has not read by the deletion will be missing", t.State, lagPhrase(t.Lag))
		}
	}
}

func lagPhrase(lag int64) string {
	if lag < 0 {
		return "an unknown lag"
	}
	return "a lag of " + term.CountText(lag)
}

func (k keptTables) noteAfter(ctx context.Context, r *command.Run, topic string) {
	before, known := k[topic]
	if !known {
		return
	}
	for _, t := range k.listed(ctx, r, topic) {
		switch {
		case t.ID != before.ID:
		case t.GapMs != before.GapMs:
			r.Note("warning: %s", t.Gap)
		case t.Rows != before.Rows:
			r.Note("the table of %s now has %s", topic, term.Plural(t.Rows, "row"))
		}
	}
}
