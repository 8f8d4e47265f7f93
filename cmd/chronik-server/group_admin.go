package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

const groupUsage = `chronik-server group COMMAND [OPTIONS]

Manages classic, consumer, share and streams groups through the Kafka API of any node.

  list                              list groups with their types and states
  describe GROUP                    show members, offsets, and lag in records and in seconds
  reset GROUP --to-start | --to-end | --to-offset N | --to-time TIME [--topic NAME[:P,…]]... [--dry-run] [--yes]
                                    show a plan, then move the offsets of a group without members; by default in all
                                    partitions in which it has offsets
  delete GROUP... [--yes]           delete groups without members, and their offsets
  why GROUP                         show the cause and duration of recent rebalances, and which members a rebalance in
                                    progress is waiting for. The coordinator keeps the last 64 rebalances; the last 8
                                    survive a coordinator change.

TIME is an age such as 10m or 7d, or a date such as 2026-01-31, 2026-01-31T14:00 or 2026-01-31T14:00:00Z.
` + adminOptions

func groupCommand() *cli.Command {
	return commandGroup("group", "manage consumer groups", groupUsage,
		adminCommand("list", "list groups", "", (*adminRun).listGroups),
		adminCommand("describe", "show a group's members and lag", "GROUP", (*adminRun).describeGroup),
		adminCommand("reset", "move a group's offsets", "GROUP", (*adminRun).resetGroup, yesFlag(), dryRunFlag(),
			repeatedFlag("topic", "a topic, or some of its partitions: NAME[:P,…]"),
			&cli.BoolFlag{Name: "to-start", Usage: "to the oldest record"},
			&cli.BoolFlag{Name: "to-end", Usage: "past the newest record"},
			&cli.Int64Flag{Name: "to-offset", Usage: "to this offset in each partition"},
			&cli.StringFlag{Name: "to-time", Usage: "to the first record at or after this time"}),
		adminCommand("delete", "delete groups", "GROUP...", (*adminRun).deleteGroups, yesFlag()),
		adminCommand("why", "show why a group rebalanced", "GROUP", (*adminRun).groupWhy))
}

// showable reports whether a list is worth printing before the command ends with err.
func showable(err error) bool {
	_, incomplete := errors.AsType[*admin.IncompleteError](err)
	return err == nil || incomplete
}

func (r *adminRun) listGroups() error {
	groups, err := query(r, r.client.Groups)
	if !showable(err) {
		return err
	}
	return cmp.Or(err, r.show(groups, func(s *term.Sheet) {
		s.Row("GROUP", "TYPE", "STATE", "COORDINATOR")
		for _, g := range groups {
			s.Row(g.Name, g.Type, g.State, g.Coordinator)
		}
	}))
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

func (r *adminRun) describeGroup() error {
	g, err := query(r, func(ctx context.Context) (*admin.GroupDescription, error) {
		return r.client.DescribeGroup(ctx, r.c.Args().First())
	})
	if err != nil {
		return err
	}
	return r.show(g, func(s *term.Sheet) {
		s.Line("group %s (%s): %s, %s, coordinator %d", g.Name, g.Type, g.State, term.Plural(len(g.Members), "member"),
			g.Coordinator)
		if len(g.Offsets) > 0 {
			note := ""
			if slices.ContainsFunc(g.Offsets, func(x admin.PartitionLag) bool { return x.Lag < 0 }) {
				note = " (unknown for some partitions)"
			}
			s.Line("lag: %s, %s%s", term.Plural(int(g.Lag), "record"), ageText(g.LagSeconds), note)
			s.Line("")
			s.Row("TOPIC", "PARTITION", "OFFSET", "END", "LAG", "LAG TIME", "MEMBER")
		}
		for _, x := range g.Offsets {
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

// parseTopicPartitions reads values of the form NAME or NAME:0,2.
func parseTopicPartitions(values []string) (map[string][]int32, error) {
	out := map[string][]int32{}
	for _, value := range values {
		name, list, some := strings.Cut(value, ":")
		if _, twice := out[name]; twice {
			return nil, term.Usage("--topic %s is specified more than once; list its partitions as %[1]s:0,2", name)
		}
		var err error
		if out[name] = nil; some {
			out[name], err = parsePartitions(list)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (r *adminRun) resetGroup() error {
	to, err1 := r.position(positionFlags{"to-start", "to-end", "to-offset", "to-time"}, nil)
	topics, err2 := parseTopicPartitions(r.values("topic"))
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	plan, err := query(r, func(ctx context.Context) (*admin.ResetPlan, error) {
		return r.client.PlanReset(ctx, r.c.Args().First(), topics, to)
	})
	if err != nil {
		return err
	}
	err = r.preview(func(s *term.Sheet) {
		s.Row("TOPIC", "PARTITION", "OFFSET", "NEW OFFSET", "NEW LAG")
		for _, x := range plan.Changes {
			s.Row(x.Topic, x.Partition, term.CountText(x.Current), x.New, x.EndOffset-x.New)
		}
		if !plan.Exists {
			s.Line("group %s does not exist; the reset creates it", plan.Group)
		}
	})
	if err == nil && !r.c.Bool("dry-run") {
		err = plan.Check()
	}
	if err != nil {
		return err
	}
	what := fmt.Sprintf("reset %s of group %q", term.Plural(len(plan.Changes), "offset"), plan.Group)
	applied, err := r.apply(what, func(ctx context.Context) error { return r.client.Reset(ctx, plan) })
	if err != nil {
		return err
	}
	return r.show(struct {
		*admin.ResetPlan
		Applied bool `json:"applied"`
	}{plan, applied}, func(s *term.Sheet) {
		if !applied {
			what = dryRunNote
		}
		s.Line("%s", what)
	})
}

func (r *adminRun) deleteGroups() error {
	return r.deleteNamed("group", "offsets", r.client.CheckDeleteGroup, r.client.DeleteGroup)
}
