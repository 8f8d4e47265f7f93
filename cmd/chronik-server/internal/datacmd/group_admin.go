package datacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// Group returns the command group.
func Group() command.Command {
	return command.Command{
		Name:    "group",
		Aliases: []string{"groups", "consumer-groups"},
		Summary: "manage classic, consumer, share and streams groups",
		Subcommands: []command.Command{
			{
				Name: "list", Run: listGroups, IfCutOff: admin.ReadFromPeer,
				Summary: "list groups with their states and lag",
			},
			{
				Name: "describe", Args: "GROUP", Run: describeGroup, IfCutOff: admin.ReadFromPeer, Complete: command.GroupNames,
				Spellings: groupSpellings,
				Summary:   "show members, offsets, lag in records and in seconds, and its cause",
				Example:   "billing",
			},
			{
				Name: "reset", Args: "GROUP", Run: resetGroup, Confirm: command.Ask, Complete: command.GroupNames,
				Aliases: []string{"seek", "reset-offsets"}, Spellings: resetSpellings,
				Summary: "show a plan, then move the offsets of a group without members",
				Details: command.TimeHelp,
				Example: "billing --to-start --topic orders",
				Options: []command.Option{
					command.Bool("to-start", "to the oldest record"),
					command.Bool("to-end", "past the newest record"),
					command.Int("to-offset", "N", "to this offset in each partition"),
					command.String("to-time", "TIME", "to the first record at or after this time"),
					command.Int("shift-by", "N", "forward by N offsets, or back if N is negative"),
					command.String("to-group", "GROUP", "to the offsets of another group").Completing(command.GroupNames),
					command.Once("from-file", "FILE", "to the offsets in lines of [GROUP,]TOPIC,PARTITION,OFFSET, as kafka-consumer-groups exports them"),
					command.Bool("undo", "to the offsets before the last reset"),
					command.Repeated("topic", "NAME[:P,…]", "a topic or some of its partitions, instead of all topics with offsets").
						Completing(command.TopicNames),
					command.DryRun(),
				},
			},
			{
				Name: "delete-offsets", Args: "GROUP", Run: deleteOffsets, Confirm: command.Ask, Complete: command.GroupNames,
				Aliases: []string{"offset-delete"}, Spellings: groupSpellings,
				Summary: "show a plan, then delete a group's offsets in topics that it does not read",
				Example: "billing --topic orders",
				Options: []command.Option{
					command.Repeated("topic", "NAME[:P,…]", "a topic or some of its partitions").Completing(command.TopicNames),
					command.DryRun(),
				},
			},
			deleteGroupsCommand(),
			{
				Name: "why", Args: "GROUP", Run: groupWhy, IfCutOff: admin.ReadFromPeer, Complete: command.GroupNames,
				Spellings: groupSpellings,
				Summary:   "show why a group is behind, and the causes of its recent rebalances",
				Details:   "The coordinator keeps the last 64 rebalances; the last 8 survive a coordinator change.",
				Example:   "billing",
			},
			{
				Name: "acknowledge", Args: "GROUP", Run: acknowledgeExpired, Complete: command.GroupNames,
				Summary: "reset the counts of expired and discarded records, and end a stopped group's alerts",
				Example: "billing",
			},
			command.ConfigCommands("config", "show and change the configs of groups", admin.GroupConfigs, command.GroupNames,
				"billing share.record.lock.duration.ms=1min"),
			setUpRetriesCommand(),
			deadLettersCommand(),
			resendCommand(),
		},
	}
}

// showable reports whether a list is worth printing before the command ends with err.
func showable(err error) bool {
	_, incomplete := errors.AsType[*admin.IncompleteError](err)
	return err == nil || incomplete
}

func listGroups(r *command.Run) error {
	groups, err := command.Query(r, r.Client.Groups.List)
	if !showable(err) {
		return err
	}
	if err == nil {
		r.NoteEmpty(len(groups), "there is no group that you may describe")
	}
	var rows []admin.GroupBacklog
	unknown := r.Do(func(ctx context.Context) (err error) {
		rows, err = r.Client.Offsets.Backlogs(ctx, groups)
		return err
	})
	if unknown != nil {
		r.Note("the lag of some groups is unknown: %v", unknown)
	}
	return cmp.Or(err, r.Show(rows, func(s *term.Sheet) {
		s.Row("GROUP", "TYPE", "STATE", "COORDINATOR", "LAG", "NOT IN LAG")
		for _, g := range rows {
			s.Row(g.Name, g.Type, g.State, g.Coordinator, term.CountText(g.Lag), notInLag(g.Unread))
		}
	}))
}

// notInLag returns "", which is shown as unknown, unless a count is above 0 or all are known.
func notInLag(u admin.Unread) string {
	if u == (admin.Unread{}) {
		return "0"
	}
	return u.Summary()
}

func lagText(g *admin.GroupDescription) string {
	text := "unknown"
	if g.Lag >= 0 {
		text = term.Plural(int(g.Lag), "record") + ", " + ageText(g.LagSeconds)
	}
	if more := g.Why.Summary(); more != "" {
		text += "; also " + more
	}
	return text
}

func ageText(seconds float64) string {
	if seconds < 0 {
		return "-"
	}
	return term.Roughly(time.Duration(seconds * float64(time.Second)))
}

// partitionsText formats sorted partitions as "a:0,1 b:2".
func partitionsText(parts []admin.TopicPartition) string {
	var b strings.Builder
	for i, p := range parts {
		if i > 0 && parts[i-1].Topic == p.Topic {
			fmt.Fprintf(&b, ",%d", p.Partition)
		} else {
			fmt.Fprintf(&b, " %s:%d", p.Topic, p.Partition)
		}
	}
	return strings.TrimSpace(b.String())
}

func describeGroup(r *command.Run) error {
	g, err := explainGroup(r)
	if err != nil {
		return err
	}
	r.NoteEmpty(len(g.Offsets)+len(g.Members), "the group has no offsets in topics that you may describe")
	return r.Show(g, func(s *term.Sheet) {
		s.Line("group %s (%s): %s, %s, coordinator %d", g.Name, g.Type, g.State, term.Plural(len(g.Members), "member"),
			g.Coordinator)
		printLines(s, g.Stuck.Lines())
		partitions := g.AllPartitions()
		if len(partitions) > 0 {
			s.Line("lag: %s", lagText(g))
			printFindings(s, g.Why)
			printDelayed(s, delayedTopics(g))
			s.Line("")
			s.Row("TOPIC", "PARTITION", "OFFSET", "END", "LAG", "LAG TIME", "MEMBER")
		}
		for _, x := range partitions {
			s.Row(x.Topic, x.Partition, term.CountText(x.Offset), term.CountText(x.EndOffset), term.CountText(x.Lag),
				ageText(x.LagSeconds), strings.Join(x.Members, ", "))
		}
		if len(g.Members) > 0 {
			s.Line("")
			s.Row("MEMBER", "INSTANCE", "CLIENT", "HOST", "ASSIGNMENT")
		}
		for _, m := range g.Members {
			s.Row(m.ID, m.InstanceID, m.ClientID, m.Host, partitionsText(m.Assignment))
		}
	})
}

// parseTopicPartitions reads values of the form NAME[,NAME...] or NAME:0,2.
func parseTopicPartitions(values []string) (map[string][]int32, error) {
	out := map[string][]int32{}
	var single []string
	for _, value := range values {
		if strings.Contains(value, ":") {
			single = append(single, value)
		} else {
			single = append(single, strings.Split(value, ",")...)
		}
	}
	for _, value := range single {
		name, list, some := strings.Cut(value, ":")
		if _, twice := out[name]; twice {
			return nil, term.Usage("--topic %s is specified more than once; list its partitions as %[1]s:0,2", name)
		}
		var err error
		out[name] = nil
		if some {
			out[name], err = command.ParsePartitions(list)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// planReset makes the plan for the one target that was given.
func planReset(r *command.Run, topics map[string][]int32) (*admin.ResetPlan, error) {
	targets := []string{"to-start", "to-end", "to-offset", "to-time", "shift-by", "to-group", "from-file", "undo"}
	given := slices.DeleteFunc(slices.Clone(targets), func(name string) bool {
		return !r.CLI.IsSet(name) || ((name == "to-start" || name == "to-end" || name == "undo") && !r.CLI.Bool(name))
	})
	if len(given) != 1 {
		return nil, term.Usage("specify one of --%s", strings.Join(targets, ", --"))
	}
	if len(topics) > 0 && (given[0] == "from-file" || given[0] == "undo") {
		return nil, term.Usage("--%s determines the partitions; omit --topic", given[0])
	}
	to, err := r.Position(command.PositionFlags{Start: "to-start", End: "to-end", Offset: "to-offset", Time: "to-time"},
		new(admin.End()))
	if err != nil {
		return nil, err
	}
	return command.Query(r, func(ctx context.Context) (*admin.ResetPlan, error) {
		switch name := r.CLI.Args().First(); given[0] {
		case "undo":
			return r.Client.Offsets.PlanUndo(ctx, name)
		case "from-file":
			file, err := admin.ReadOffsetFile(r.CLI.String("from-file"), name)
			if err != nil {
				return nil, err
			}
			return r.Client.Offsets.PlanOffsets(ctx, name, file[name])
		case "shift-by":
			return r.Client.Offsets.PlanShift(ctx, name, topics, r.CLI.Int64("shift-by"))
		case "to-group":
			return r.Client.Offsets.PlanCopy(ctx, name, topics, r.CLI.String("to-group"))
		default:
			return r.Client.Offsets.PlanReset(ctx, name, topics, to)
		}
	})
}

func resetGroup(r *command.Run) error {
	topics, err := parseTopicPartitions(r.Values("topic"))
	if err != nil {
		return err
	}
	plan, err := planReset(r, topics)
	if err != nil {
		return err
	}
	err = r.Preview(func(s *term.Sheet) {
		s.Row("TOPIC", "PARTITION", "OFFSET", "NEW OFFSET", "NEW LAG")
		for _, x := range plan.Changes {
			lag := x.EndOffset - x.New
			if x.New < 0 {
				lag = -1
			}
			s.Row(x.Topic, x.Partition, term.CountText(x.Current), term.CountText(x.New), term.CountText(lag))
		}
		printLines(s, plan.Lines())
		if t, ok := command.ParseTime(r.CLI.String("to-time"), time.Now()); ok {
			s.Line("the new offsets are those of %s", command.TimeText(t.Truncate(time.Second)))
		}
		if !plan.Exists {
			s.Line("group %s does not exist; the reset creates it", plan.Group)
		}
	})
	if err != nil {
		return err
	}
	if err := plan.Check(); err != nil {
		if !r.CLI.Bool("dry-run") {
			return err
		}
		r.Note("%v", err)
	}
	return applyOffsets(r, plan, "reset", "reset", func(ctx context.Context) error {
		apply := r.Client.Offsets.ApplyReset
		if r.CLI.Bool("undo") {
			apply = r.Client.Offsets.ApplyUndo
		}
		done, err := apply(ctx, plan.Group, plan.Changes)
		if err == nil {
			plan.Undoable, plan.NoUndo = done.Undoable, done.NoUndo
		}
		return err
	})
}

func deleteOffsets(r *command.Run) error {
	topics, err := parseTopicPartitions(r.Values("topic"))
	if err != nil {
		return err
	}
	if len(topics) == 0 {
		return term.Usage("specify --topic NAME, or --topic NAME:0,2 for some partitions")
	}
	plan, err := command.Query(r, func(ctx context.Context) (*admin.ResetPlan, error) {
		return r.Client.Offsets.PlanDelete(ctx, r.CLI.Args().First(), topics)
	})
	if err != nil {
		return err
	}
	err = r.Preview(func(s *term.Sheet) {
		s.Row("TOPIC", "PARTITION", "OFFSET", "END")
		for _, x := range plan.Changes {
			s.Row(x.Topic, x.Partition, x.Current, term.CountText(x.EndOffset))
		}
	})
	if err != nil {
		return err
	}
	return applyOffsets(r, plan, "delete", "deleted", func(ctx context.Context) error {
		return r.Client.Offsets.Delete(ctx, plan, topics)
	})
}

// applyOffsets asks, applies a plan that was previewed, and prints the result. verb and past name the change.
func applyOffsets(r *command.Run, plan *admin.ResetPlan, verb, past string, apply func(context.Context) error) error {
	what := fmt.Sprintf("%s of group %q", term.Plural(len(plan.Changes), "offset"), plan.Group)
	applied, err := r.Apply(verb+" "+what, apply)
	if err != nil {
		return err
	}
	if plan.Undoable {
		r.Note("to revert: %s", r.Remedy(remedy.UndoReset.With(plan.Group)).Line())
	} else if plan.NoUndo != "" {
		r.Note("write down the old offsets; --undo cannot restore them: %s", plan.NoUndo)
	}
	return r.Show(struct {
		*admin.ResetPlan
		Applied bool `json:"applied"`
	}{plan, applied}, func(s *term.Sheet) {
		if applied {
			s.Line("%s %s", past, what)
		} else {
			s.Line(command.DryRunNote)
		}
	})
}
