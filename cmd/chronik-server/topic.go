package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

const topicUsage = `chronik-server topic COMMAND [OPTIONS]

Manages topics, and writes and reads their records, through the Kafka API of any node.

  create NAME [--partitions N] [--replication-factor N] [--config KEY=VALUE]... [--if-not-exists]
  list [--internal]                 list topics with their sizes on disk
  describe NAME [--all-configs]     show partitions, offsets and configs
  alter NAME [--config KEY=VALUE]... [--delete-config KEY]...
  add-partitions NAME N             add N partitions; keys then map to other partitions
  trim NAME --before-offset N | --before TIME | --all [--partition P,…] [--dry-run] [--yes]
                                    delete the oldest records
  delete NAME... [--yes]            delete topics and their records

  produce NAME                      write each line of standard input as a record
    --json                          read JSON lines, as consume -o json prints them
    --key KEY, --key-separator TEXT the key of all records, or the text that ends the key in each line
    --header KEY=VALUE              add a header; may be repeated
    --partition P                   write all records to one partition
    --repartition                   with --json: ignore the records' partitions

  consume NAME                      print new records' values, one per line; -o json prints whole records
    --from-beginning, --offset N, --since TIME
                                    where to start; a negative offset counts back from the end
    --to-end                        stop at the present end; starts at the beginning unless told otherwise
    --max N                         stop after N records
    --filter TEXT                   only records that contain TEXT in their key, value or headers
    --partition P,…                 only these partitions
    --group GROUP                   join a group, continue at its offsets, and commit what was printed
    --uncommitted                   include the records of open and aborted transactions

TIME is an age such as 10m or 7d, or a date such as 2026-01-31, 2026-01-31T14:00 or 2026-01-31T14:00:00Z.
` + adminOptions

func topicCommand() *cli.Command {
	config := func() cli.Flag { return repeatedFlag("config", "set a config: KEY=VALUE") }
	return commandGroup("topic", "manage topics, and write and read records", topicUsage,
		adminCommand("create", "create a topic", "NAME", (*adminRun).createTopic, config(),
			&cli.Int64Flag{Name: "partitions", Usage: "number of partitions"},
			&cli.Int64Flag{Name: "replication-factor", Usage: "number of replicas"},
			&cli.BoolFlag{Name: "if-not-exists", Usage: "succeed if the topic exists"}),
		adminCommand("list", "list topics", "", (*adminRun).listTopics,
			&cli.BoolFlag{Name: "internal", Usage: "include internal topics"}),
		adminCommand("describe", "show a topic", "NAME", (*adminRun).describeTopic,
			&cli.BoolFlag{Name: "all-configs", Usage: "also show the configs that the topic inherits"}),
		adminCommand("alter", "change a topic's configs", "NAME", (*adminRun).alterTopic, config(),
			repeatedFlag("delete-config", "return a config to its default")),
		adminCommand("add-partitions", "add partitions to a topic", "NAME N", (*adminRun).addPartitions),
		adminCommand("trim", "delete the oldest records", "NAME", (*adminRun).trimTopic, yesFlag(), dryRunFlag(),
			repeatedFlag("partition", "only these partitions"),
			&cli.Int64Flag{Name: "before-offset", Usage: "the first offset to keep"},
			&cli.StringFlag{Name: "before", Usage: "the time of the first record to keep"},
			&cli.BoolFlag{Name: "all", Usage: "delete all records"}),
		adminCommand("delete", "delete topics", "NAME...", (*adminRun).deleteTopics, yesFlag()),
		produceCommand(), consumeCommand())
}

func (r *adminRun) createTopic() error {
	partitions, err1 := r.number("partitions", 1, math.MaxInt32)
	factor, err2 := r.number("replication-factor", 1, math.MaxInt16)
	configs, err3 := parsePairs(r.values("config"))
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	name := r.c.Args().First()
	t, err := query(r, func(ctx context.Context) (admin.Topic, error) {
		return r.client.CreateTopic(ctx, admin.NewTopic{Name: name, Partitions: int32(partitions),
			ReplicationFactor: int16(factor), Configs: configs})
	})
	text := "created topic %s with %s and replication factor %d"
	created := err == nil
	if errors.Is(err, kerr.TopicAlreadyExists) && r.c.Bool("if-not-exists") {
		var d *admin.TopicDescription
		if d, err = r.fetchTopic(name); err == nil {
			t, text = d.Topic, "topic %s already exists, with %s and replication factor %d"
		}
	}
	if err != nil {
		return err
	}
	return r.show(struct {
		admin.Topic
		Created bool `json:"created"`
	}{t, created}, func(s *term.Sheet) {
		s.Line(text, t.Name, term.Plural(t.PartitionCount, "partition"), t.ReplicationFactor)
	})
}

func (r *adminRun) listTopics() error {
	topics, err := query(r, func(ctx context.Context) ([]admin.Topic, error) {
		return r.client.Topics(ctx, r.c.Bool("internal"))
	})
	if err != nil {
		return err
	}
	return r.show(topics, func(s *term.Sheet) {
		s.Row("TOPIC", "PARTITIONS", "REPLICAS", "SIZE", "UNDER-REPLICATED", "OFFLINE")
		for _, t := range topics {
			s.Row(t.Name, t.PartitionCount, t.ReplicationFactor, term.SizeText(t.SizeBytes), t.UnderReplicated, t.Offline)
		}
	})
}

func (r *adminRun) fetchTopic(name string) (*admin.TopicDescription, error) {
	return query(r, func(ctx context.Context) (*admin.TopicDescription, error) {
		return r.client.DescribeTopic(ctx, name)
	})
}

func (r *adminRun) describeTopic() error {
	t, err := r.fetchTopic(r.c.Args().First())
	if err != nil {
		return err
	}
	if !r.c.Bool("all-configs") {
		t.Configs = slices.DeleteFunc(t.Configs, func(c admin.Config) bool { return c.Source != "topic" })
	}
	return r.show(t, func(s *term.Sheet) {
		s.Line("topic %s: %s, replication factor %d, size %s", t.Name, term.Plural(t.PartitionCount, "partition"),
			t.ReplicationFactor, term.SizeText(t.SizeBytes))
		s.Line("")
		s.Row("PARTITION", "LEADER", "REPLICAS", "IN SYNC", "START", "END", "SIZE")
		for _, p := range t.Partitions {
			s.Row(p.Partition, term.CountText(int64(p.Leader)), term.IDText(p.Replicas), term.IDText(p.InSync),
				term.CountText(p.StartOffset), term.CountText(p.EndOffset), term.SizeText(p.SizeBytes))
		}
		if len(t.Configs) > 0 {
			s.Line("")
			configTable(s, t.Configs)
		}
	})
}

func (r *adminRun) alterTopic() error {
	change, err := parseConfigChange(r.values("config"), r.values("delete-config"),
		"--config KEY=VALUE or --delete-config KEY")
	if err != nil {
		return err
	}
	name := r.c.Args().First()
	configs, err := query(r, func(ctx context.Context) ([]admin.Config, error) {
		if err := r.client.AlterTopic(ctx, name, change); err != nil {
			return nil, err
		}
		return r.client.TopicConfigs(ctx, name)
	})
	if err != nil {
		return err
	}
	return r.showChanged(configs, change)
}

func (r *adminRun) addPartitions() error {
	name := r.c.Args().First()
	add, err := parsePartitions(r.c.Args().Get(1))
	if err != nil || len(add) != 1 || add[0] == 0 {
		return term.Usage("invalid number of partitions to add: %q; use a positive number", r.c.Args().Get(1))
	}
	total, err := query(r, func(ctx context.Context) (int, error) { return r.client.AddPartitions(ctx, name, add[0]) })
	if err != nil {
		return err
	}
	return r.show(struct {
		Name           string `json:"name"`
		PartitionCount int    `json:"partition_count"`
	}{name, total}, func(s *term.Sheet) { s.Line("topic %s now has %s", name, term.Plural(total, "partition")) })
}

// preview prints a plan before it is confirmed: as the output if that is a table, or else beside the question.
func (r *adminRun) preview(table func(*term.Sheet)) error {
	switch {
	case r.format == "table":
		return term.WriteSheet(r.out, table)
	case !r.c.Bool("yes") && !r.c.Bool("dry-run") && term.IsTerminal(os.Stdin):
		return term.WriteSheet(os.Stderr, table)
	}
	return nil
}

// apply asks for confirmation and makes a change, unless this is a dry run.
func (r *adminRun) apply(question string, change func(context.Context) error) (applied bool, err error) {
	if r.c.Bool("dry-run") {
		return false, nil
	}
	if err := r.confirm(r.c, question); err != nil {
		return false, err
	}
	return true, r.do(change)
}

const dryRunNote = "dry run: nothing was changed"

func (r *adminRun) trimTopic() error {
	name := r.c.Args().First()
	before, err1 := r.position(positionFlags{end: "all", offset: "before-offset", time: "before"}, nil)
	_, err2 := r.number("before-offset", 0, math.MaxInt64)
	only, err3 := parsePartitions(r.values("partition")...)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	now := time.Now()
	if t, ok := parseTime(r.c.String("before"), now); ok && !t.Before(now) {
		return term.Usage("--before %s is not in the past; to delete all records, use --all", r.c.String("before"))
	}
	plan, err := query(r, func(ctx context.Context) ([]admin.OffsetChange, error) {
		return r.client.PlanTrim(ctx, name, only, before)
	})
	if err != nil {
		return err
	}
	records := 0
	for _, x := range plan {
		records += int(x.New - x.Current)
	}
	err = r.preview(func(s *term.Sheet) {
		s.Row("PARTITION", "START", "NEW START", "END")
		for _, x := range plan {
			s.Row(x.Partition, x.Current, x.New, x.EndOffset)
		}
	})
	if err != nil {
		return err
	}
	what := fmt.Sprintf("%s of topic %s", term.Plural(records, "record"), name)
	applied, err := r.apply("delete "+what, func(ctx context.Context) error { return r.client.Trim(ctx, plan) })
	if err != nil {
		return err
	}
	return r.show(struct {
		Changes []admin.OffsetChange `json:"changes"`
		Applied bool                 `json:"applied"`
	}{plan, applied}, func(s *term.Sheet) {
		if applied {
			s.Line("deleted %s", what)
		} else {
			s.Line(dryRunNote)
		}
	})
}

// deleteNamed deletes the topics or groups in the arguments, after check has accepted all of them.
func (r *adminRun) deleteNamed(kind, contents string, check, remove func(context.Context, string) error) error {
	names := slices.Compact(slices.Sorted(slices.Values(r.c.Args().Slice())))
	for _, name := range names {
		if err := r.do(func(ctx context.Context) error { return check(ctx, name) }); err != nil {
			return err
		}
	}
	question := fmt.Sprintf("delete %s %q and all its %s", kind, names[0], contents)
	if len(names) > 1 {
		question = fmt.Sprintf("delete the %ss %q and all their %s", kind, names, contents)
	}
	err := r.confirm(r.c, question)
	if err != nil {
		return err
	}
	deleted := []string{}
	for _, name := range names {
		if err = r.do(func(ctx context.Context) error { return remove(ctx, name) }); err != nil {
			break
		}
		deleted = append(deleted, name)
	}
	return cmp.Or(err, r.show(map[string][]string{"deleted": deleted}, func(s *term.Sheet) {
		for _, name := range deleted {
			s.Line("deleted %s %s", kind, name)
		}
	}))
}

func (r *adminRun) deleteTopics() error {
	return r.deleteNamed("topic", "records", r.client.CheckDeleteTopic, r.client.DeleteTopic)
}
