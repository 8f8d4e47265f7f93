package datacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// Topic returns the command topic.
func Topic() command.Command {
	return command.Command{
		Name:    "topic",
		Aliases: []string{"topics"},
		Summary: "manage topics, and write and read records",
		Subcommands: []command.Command{
			{
				Name: "create", Args: "NAME...", Run: createTopics,
				Spellings: createSpellings,
				Summary:   "create topics",
				Details:   "A topic that cannot be created does not stop the others.",
				Example:   "orders --partitions 6",
				Options: []command.Option{
					command.Int("partitions", "N", "number of partitions (default: num.partitions)"),
					command.Int("replication-factor", "N", "number of replicas (default: the cluster's)"),
					command.Repeated("config", "KEY=VALUE", "set a config"),
					command.Bool("if-not-exists", "succeed if the topic exists"),
				},
			},
			{
				Name: "list", Args: "[NAME...]", Run: listTopics, IfCutOff: admin.ReadFromPeer, Complete: command.TopicNames,
				Spellings: listSpellings,
				Summary:   "list topics with their sizes on disk and record counts",
				Details:   "RECORDS counts offsets, so it includes transaction markers, aborted records and those removed by compaction.",
				Options: []command.Option{
					command.Bool("internal", "include internal topics"),
					command.Bool("deleted", "list the deleted topics that can be undeleted"),
				},
			},
			{
				Name: "describe", Args: "NAME", Run: describeTopic, IfCutOff: admin.ReadFromPeer, Complete: command.TopicNames,
				Spellings: describeSpellings,
				Summary:   "show partitions, offsets, configs and recently refused records",
				Example:   "orders",
				Options: []command.Option{
					command.Bool("all-configs", "also show the configs that the topic inherits"),
					command.SearchOption(),
				},
			},
			{
				Name: "alter", Args: "NAME", Run: alterTopic, Confirm: command.AskUnlessCaptured, Complete: command.TopicNames,
				Aliases: []string{"alter-config"}, Spellings: alterSpellings,
				Summary: "change a topic's configs",
				Details: command.DeletionHelp,
				Example: "orders --config retention.ms=7d",
				Options: []command.Option{
					command.Repeated("config", "KEY=VALUE", "set a config"),
					command.Repeated("delete-config", "KEY", "return a config to its default"),
					command.DryRun(),
				},
			},
			{
				Name: "add-partitions", Args: "NAME N", Run: addPartitions, Complete: command.TopicNames,
				Spellings: addPartitionsSpellings,
				Summary:   "add N partitions; keys then map to other partitions",
				Details:   "Partitions cannot be removed. Use --dry-run first to see which Kafka Streams applications may break.",
				Options:   []command.Option{command.DryRun()},
				Example:   "orders 2",
			},
			{
				Name: "trim", Args: "NAME", Run: trimTopic, Confirm: command.Ask, Complete: command.TopicNames,
				Aliases: []string{"trim-prefix"}, Spellings: trimSpellings,
				Summary: "delete the oldest records",
				Details: command.TimeHelp,
				Example: "orders --before 7d",
				Options: []command.Option{
					command.Int("before-offset", "N", "the first offset to keep"),
					command.String("before", "TIME", "the time of the first record to keep"),
					command.Bool("all", "delete all records"),
					command.Bool("cancel-waiting", "also delete delayed records that are not due yet, without delivering them"),
					command.Repeated("partition", "P[,…]", "only these partitions"),
					command.DryRun(),
				},
			},
			{
				Name: "delete", Args: "NAME...", Run: deleteTopics, Confirm: command.Ask, Complete: command.TopicNames,
				Spellings: deleteSpellings,
				Summary:   "delete topics and their records",
				Example:   "orders",
			},
			undeleteCommand(),
			purgeCommand(),
			{
				Name: "violations", Args: "NAME", Run: topicViolations, Complete: command.TopicNames,
				Summary: "show the producers whose records fail schema validation",
				Example: "orders",
			},
			produceCommand(),
			consumeCommand(),
		},
	}
}

func createTopics(r *command.Run) error {
	partitions, err1 := r.Number("partitions", 1, math.MaxInt32)
	factor, err2 := r.Number("replication-factor", 1, math.MaxInt16)
	configs, err3 := command.ParsePairs(r.Values("config"))
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	names := distinct(r.CLI.Args().Slice())
	for _, name := range names[1:] {
		if _, err := strconv.Atoi(name); err == nil || strings.Contains(name, "=") || name == "true" || name == "false" {
			return term.Usage("%q looks like a value, not a further topic; use --partitions or --config, or create it alone", name)
		}
	}
	if err := r.CheckSeeds(); err != nil {
		return err
	}
	results := []createdTopic{}
	var failures []error
	for _, name := range names {
		t, err := createOne(r, admin.NewTopic{Name: name, Partitions: int32(partitions),
			ReplicationFactor: int16(factor), Configs: configs})
		if err == nil {
			results = append(results, t)
		} else if len(names) == 1 {
			return err
		} else {
			failures = append(failures, err)
		}
	}
	var result any = results
	if r.CLI.NArg() == 1 {
		result = results[0]
	}
	return cmp.Or(errors.Join(failures...), r.Show(result, func(s *term.Sheet) {
		for _, t := range results {
			text := "created topic %s with %s and replication factor %d"
			if !t.Created {
				text = "topic %s already exists, with %s and replication factor %d"
			}
			s.Line(text, t.Name, term.Plural(t.PartitionCount, "partition"), t.ReplicationFactor)
		}
	}))
}

type createdTopic struct {
	admin.Topic
	Created bool `json:"created"`
}

func createOne(r *command.Run, wanted admin.NewTopic) (createdTopic, error) {
	t, err := command.Query(r, func(ctx context.Context) (admin.Topic, error) { return r.Client.Topics.Create(ctx, wanted) })
	if !errors.Is(err, kerr.TopicAlreadyExists) || !r.CLI.Bool("if-not-exists") {
		return createdTopic{t, true}, err
	}
	d, err := fetchTopic(r, wanted.Name)
	if err != nil {
		return createdTopic{}, err
	}
	return createdTopic{d.Topic, false}, nil
}

// distinct drops repetitions, and keeps the order.
func distinct(names []string) (out []string) {
	for _, name := range names {
		if !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

func listTopics(r *command.Run) error {
	if r.CLI.Bool("deleted") {
		return listDeletedTopics(r)
	}
	topics, err := command.Query(r, func(ctx context.Context) ([]admin.Topic, error) {
		return r.Client.Topics.List(ctx, r.CLI.Bool("internal"), r.CLI.Args().Slice()...)
	})
	if err != nil {
		return err
	}
	mirrors := r.Client.Links.Mirrors(r.Ctx, "")
	for i := range topics {
		topics[i].Mirror = mirrors[topics[i].Name]
	}
	var missing []error
	for _, name := range distinct(r.CLI.Args().Slice()) {
		if !slices.ContainsFunc(topics, func(t admin.Topic) bool { return t.Name == name }) {
			missing = append(missing, fmt.Errorf("topic %q does not exist, or you may not describe it", name))
		}
	}
	r.NoteEmpty(len(topics)+len(missing), "there is no topic that you may describe")
	return cmp.Or(errors.Join(missing...), r.Show(topics, func(s *term.Sheet) {
		row := func(cells ...any) {
			if len(mirrors) == 0 {
				cells = slices.Delete(cells, len(cells)-2, len(cells)-1)
			}
			s.Row(cells...)
		}
		row("TOPIC", "PARTITIONS", "REPLICAS", "SIZE", "UNDER-REPLICATED", "OFFLINE", "MIRROR", "RECORDS")
		for _, t := range topics {
			row(t.Name, t.PartitionCount, t.ReplicationFactor, term.SizeText(t.SizeBytes), t.UnderReplicated, t.Offline,
				t.Mirror, term.CountText(t.Records))
		}
	}))
}

func fetchTopic(r *command.Run, name string) (*admin.TopicDescription, error) {
	return command.Query(r, func(ctx context.Context) (*admin.TopicDescription, error) {
		return r.Client.Topics.Describe(ctx, name)
	})
}

func describeTopic(r *command.Run) error {
	t, err := fetchTopic(r, r.CLI.Args().First())
	if err != nil {
		return err
	}
	t.Mirror = r.Client.Links.Mirrors(r.Ctx, t.Name)[t.Name]
	t.Table = r.Client.Tables.OfTopic(r.Ctx, t.Name)
	if r.CLI.IsSet("search") {
		t.Configs, err = command.Query(r, func(ctx context.Context) ([]admin.Config, error) {
			return r.Client.Configs.SearchTopic(ctx, t.Name, r.CLI.String("search"))
		})
		if err != nil {
			return err
		}
		return r.Show(t, func(s *term.Sheet) { command.ExplainConfigs(s, t.Configs) })
	}
	t.ProduceProblems = fetchProblems(r, t.Name)
	if !r.CLI.Bool("all-configs") {
		t.Configs = slices.DeleteFunc(t.Configs, func(c admin.Config) bool { return c.Source != "topic" })
	}
	return r.Show(t, func(s *term.Sheet) {
		records := ""
		if t.Records > 0 {
			records = ", up to " + term.Plural(int(t.Records), "record")
		}
		if t.Waiting > 0 {
			records += fmt.Sprintf(", %d not due yet", t.Waiting)
		}
		s.Line("topic %s: %s, replication factor %d, size %s%s", t.Name, term.Plural(t.PartitionCount, "partition"),
			t.ReplicationFactor, term.SizeText(t.SizeBytes), records)
		if t.Mirror != nil {
			s.Line("mirror: %s", t.Mirror)
		}
		if t.Table != nil {
			s.Line("Iceberg table: %s, %s; see %s", t.Table.State, term.Plural(t.Table.Rows, "row"), r.Suggest("table list %s", t.Name))
		}
		s.Line("")
		s.Row("PARTITION", "LEADER", "REPLICAS", "IN SYNC", "START", "END", "SIZE")
		for _, p := range t.Partitions {
			s.Row(p.Partition, term.CountText(int64(p.Leader)), term.IDText(p.Replicas), term.IDText(p.InSync),
				term.CountText(p.StartOffset), term.CountText(p.EndOffset), term.SizeText(p.SizeBytes))
		}
		if len(t.Configs) > 0 {
			s.Line("")
			command.ConfigTable(s, t.Configs)
		}
		problemTable(s, t.ProduceProblems)
	})
}

func alterTopic(r *command.Run) error {
	change, err := command.ParseConfigChange(r.Values("config"), r.Values("delete-config"),
		"--config KEY=VALUE or --delete-config KEY")
	if err != nil {
		return err
	}
	name := r.CLI.Args().First()
	if err := r.CheckSeeds(); err != nil {
		return err
	}
	warnOfDeadLetters(r, name, &change)
	changes := admin.Changes{Topics: map[string]admin.ConfigChange{name: change}}
	return r.ChangeConfigs("alter topic "+name, changes, func(ctx context.Context) ([]admin.Config, error) {
		return r.Client.Configs.OfTopic(ctx, name)
	})
}

// warnOfDeadLetters prints a warning for each share group that may stall or lose letters after a change of its dead-letter
// topic. change is nil for a deletion.
func warnOfDeadLetters(r *command.Run, topic string, change *admin.ConfigChange) {
	ctx, cancel := context.WithTimeout(r.Ctx, r.Timeout)
	defer cancel()
	for _, text := range r.Client.DeadLetters.TopicWarnings(ctx, topic, change) {
		r.Note("warning: %s", text)
	}
}

// warnOfStreams names the applications that more partitions may break.
func warnOfStreams(r *command.Run, topic string) {
	ctx, cancel := context.WithTimeout(r.Ctx, r.Timeout)
	defer cancel()
	warning, complete := r.Client.Topics.StreamsWarning(ctx, topic)
	if !complete {
		r.Note("%s", admin.StreamsUnchecked)
	}
	if warning != "" {
		r.Note("warning: %s", warning)
	}
}

func addPartitions(r *command.Run) error {
	name := r.CLI.Args().First()
	add, err := command.ParsePartitions(r.CLI.Args().Get(1))
	if err != nil || len(add) != 1 || add[0] == 0 {
		return term.Usage("invalid number of partitions to add: %q; use a positive number", r.CLI.Args().Get(1))
	}
	warnOfStreams(r, name)
	dryRun := r.CLI.Bool("dry-run")
	growth, err := command.Query(r, func(ctx context.Context) (admin.Growth, error) {
		if dryRun {
			return r.Client.Topics.CheckAddPartitions(ctx, name, add[0])
		}
		return r.Client.Topics.AddPartitions(ctx, name, add[0])
	})
	if err != nil {
		return err
	}
	if growth.Warning != "" {
		r.Note("warning: %s", growth.Warning)
	} else {
		r.Note("groups that read the topic or have offsets in it start the new partitions at offset 0")
	}
	return r.Show(struct {
		Name string `json:"name"`
		admin.Growth
	}{name, growth}, func(s *term.Sheet) {
		if dryRun {
			s.Line("topic %s would have %s", name, term.Plural(growth.PartitionCount, "partition"))
			s.Line(command.DryRunNote)
			return
		}
		s.Line("topic %s now has %s", name, term.Plural(growth.PartitionCount, "partition"))
	})
}

// deleteNamed deletes the topics or groups in the arguments, after check has accepted all of them. explain, unless
// nil, runs before the question.
func deleteNamed(r *command.Run, kind, contents string, explain func(names []string), check, remove func(context.Context, string) error) error {
	names := slices.Compact(slices.Sorted(slices.Values(r.CLI.Args().Slice())))
	for _, name := range names {
		if err := r.Do(func(ctx context.Context) error { return check(ctx, name) }); err != nil {
			return err
		}
	}
	if explain != nil {
		explain(names)
	}
	question := fmt.Sprintf("delete %s %q and all its %s", kind, names[0], contents)
	if len(names) > 1 {
		question = fmt.Sprintf("delete the %ss %q and all their %s", kind, names, contents)
	}
	err := r.Confirm(question)
	if err != nil {
		return err
	}
	deleted := []string{}
	for _, name := range names {
		if err = r.Do(func(ctx context.Context) error { return remove(ctx, name) }); err != nil {
			break
		}
		deleted = append(deleted, name)
	}
	return cmp.Or(err, r.Show(map[string][]string{"deleted": deleted}, func(s *term.Sheet) {
		for _, name := range deleted {
			s.Line("deleted %s %s", kind, name)
		}
	}))
}

func deleteTopics(r *command.Run) error {
	tables := keptTables{}
	check := func(ctx context.Context, name string) error {
		err := r.Client.Topics.CheckDelete(ctx, name)
		if err == nil {
			tables.noteBefore(ctx, r, name)
			warnOfDeadLetters(r, name, nil)
		}
		return err
	}
	var outlook admin.DeletionOutlook
	explain := func(names []string) {
		outlook = r.Client.Topics.DeletionOutlook(r.Ctx, names...)
		for _, note := range outlook.Notes {
			r.Note("%s", note)
		}
	}
	return deleteNamed(r, "topic", "records", explain, check, func(ctx context.Context, name string) error {
		err := r.Client.Topics.Delete(ctx, name)
		if err == nil {
			tables.noteAfter(ctx, r, name)
		}
		if err == nil && slices.Contains(outlook.Kept, name) {
			noteUndo(ctx, r, name)
		}
		return err
	})
}
