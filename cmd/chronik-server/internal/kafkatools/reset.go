package kafkatools

import (
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

var (
	resetTargets = []string{"to-earliest", "to-latest", "to-current", "to-offset", "to-datetime", "by-duration", "shift-by", "from-file"}
	isoDuration  = regexp.MustCompile(`(?i)^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$`)
)

// resetPosition returns the position to reset to. For --shift-by and --to-current it returns the log start, as a lower bound.
func resetPosition(a *arguments) admin.Position {
	switch target := a.exactlyOne(resetTargets...); target {
	case "to-latest":
		return admin.End()
	case "to-offset":
		return admin.AtOffset(max(a.number(target, math.MinInt64, math.MaxInt64), 0))
	case "to-datetime":
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07"} {
			if at, err := time.Parse("2006-01-02T15:04:05"+zone, a.text(target)); err == nil {
				return admin.AtTime(at)
			}
		}
		a.reject("--to-datetime: invalid time %q; use YYYY-MM-DDThh:mm:ss.sss", a.text(target))
	case "by-duration":
		parts := isoDuration.FindStringSubmatch(a.text(target))
		if parts == nil || cmp.Or(parts[1:]...) == "" {
			a.reject("--by-duration: invalid duration %q; use PnDTnHnMnS", a.text(target))
			break
		}
		at := float64(time.Now().UnixMilli())
		for i, unit := range []float64{86400e3, 3600e3, 60e3, 1e3} {
			n, _ := strconv.ParseFloat(parts[i+1], 64) // 0 if absent
			at -= n * unit
		}
		return admin.AtTime(time.UnixMilli(int64(max(at, 0))))
	}
	return admin.Start()
}

// resetTopics returns the partitions of each --topic; nil stands for all.
func resetTopics(a *arguments) map[string][]int32 {
	if a.has("from-file") { // as in Kafka, the file alone selects the partitions
		return nil
	}
	a.exactlyOne("topic", "all-topics")
	topics := map[string][]int32{}
	for _, value := range a.values["topic"] {
		name, list, some := strings.Cut(value, ":")
		if before, named := topics[name]; !some {
			topics[name] = nil
		} else if !named || before != nil {
			topics[name] = append(before, a.ids("--topic", list, ",")...)
		}
	}
	return topics
}

func resetOffsets(r *run) error {
	mode := r.atMostOne("dry-run", "execute")
	topics := resetTopics(r.arguments)
	to := resetPosition(r.arguments)
	shift := r.number("shift-by", math.MinInt64, math.MaxInt64)
	names, err := selectGroups(r)
	if err != nil {
		return err
	}
	if mode == "" {
		r.warnf("WARN: nothing is changed without --execute\n")
	}
	planReset := func(ctx context.Context, name string) (*admin.ResetPlan, error) {
		return r.admin.Offsets.PlanReset(ctx, name, topics, to)
	}
	if r.has("from-file") {
		file, err := admin.ReadOffsetFile(r.text("from-file"), r.values["group"]...)
		if err != nil {
			return err
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			if file[name] == nil {
				r.printf("\nError: No reset plan for group %s found.\n", term.Printable(name))
			}
			return file[name] == nil
		})
		planReset = func(ctx context.Context, name string) (*admin.ResetPlan, error) {
			return r.admin.Offsets.PlanOffsets(ctx, name, file[name])
		}
	}
	var rows [][]string
	err = each(r, names, func(ctx context.Context, name string) error {
		plan, err := planReset(ctx, name)
		switch {
		case err != nil:
			return err
		case !isConsumerType(plan.Type):
			return fmt.Errorf("%q is a %s group; use `chronik-server group`", name, plan.Type)
		case plan.Check() != nil:
			g, err := r.admin.Groups.Find(ctx, name)
			r.printf("\nError: Assignments can only be reset if the group '%s' is inactive, but the current state is %s.\n",
				term.Printable(name), g.State)
			return err
		}
		if r.has("all-topics") && !r.has("from-file") {
			skipUncommitted(r, plan)
		}
		for i := range plan.Changes {
			switch x := &plan.Changes[i]; {
			case r.has("shift-by") && x.Current < 0:
				return fmt.Errorf("cannot shift the offset of %s: group %q has none", x.TopicPartition, name)
			case r.has("shift-by"):
				x.New = max(x.New, x.Current+min(shift, x.EndOffset-x.Current))
			case r.has("to-current") && x.Current < 0:
				x.New = x.EndOffset
			case r.has("to-current"):
				x.New = x.Current
			}
		}
		if mode == "execute" {
			if err := r.admin.Offsets.Reset(ctx, plan); err != nil {
				return err
			}
		}
		for _, x := range plan.Changes {
			rows = append(rows, []string{name, x.Topic, fmt.Sprint(x.Partition), fmt.Sprint(x.New)})
		}
		return nil
	})
	if err == nil || len(rows) > 0 {
		printReset(r, rows)
	}
	return err
}

// skipUncommitted removes the partitions without an offset from a plan, as Kafka's --all-topics does, and names them.
func skipUncommitted(r *run, plan *admin.ResetPlan) {
	plan.Changes = slices.DeleteFunc(plan.Changes, func(x admin.OffsetChange) bool {
		if x.Current < 0 {
			r.warnf("WARN: skipping %s, where group %q has no offset; use --topic to include it\n", x.TopicPartition, plan.Group)
		}
		return x.Current < 0
	})
}

func printReset(r *run, rows [][]string) {
	if !r.has("export") {
		r.printf("\n")
		r.printTable([]int{15, 15, 10, 0}, append([][]string{{"GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"}}, rows...))
		return
	}
	for i, row := range rows {
		row[0] = term.Printable(row[0])
		if len(r.values["group"]) == 1 {
			rows[i] = row[1:]
		}
	}
	_ = csv.NewWriter(r.out).WriteAll(rows) // the last Flush reports a failure
	r.printf("\n")
}
