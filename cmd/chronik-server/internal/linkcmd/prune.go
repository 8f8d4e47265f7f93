package linkcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// pruneBatch is the number of topics in one request.
const pruneBatch = 200

func prune(r *command.Run) error {
	age := r.CLI.Duration("older-than")
	if age < 0 {
		return term.Usage("--older-than must not be negative")
	}
	link, err := describeSelected(r, false)
	if err != nil {
		return err
	}
	out := admincall.LinkOutcome{Topics: []string{}}
	var orphans []admincall.LinkOrphan
	for _, o := range olderThan(link.Orphans, age) {
		if o.Protection == "" {
			orphans = append(orphans, o)
		} else {
			out.Skipped = append(out.Skipped, admincall.LinkSkipped{Topic: o.Name, Problem: o.Protection})
		}
	}
	verb := "deleted"
	applied := len(orphans) > 0 && !r.CLI.Bool("dry-run")
	if applied {
		if err := r.Confirm(pruneQuestion(orphans)); err != nil {
			return err
		}
		err = pruneAll(r, link.Name, orphans, &out)
	} else if r.CLI.Bool("dry-run") {
		verb, out.Topics = "would delete", append(out.Topics, orphanNames(orphans)...)
	}
	var problems []string
	for _, s := range out.Skipped {
		problems = append(problems, s.Topic+": "+s.Problem)
	}
	if err == nil && len(problems) > 0 {
		err = fmt.Errorf("cannot delete %s", term.Plural(len(problems), "topic"))
	}
	return cmp.Or(r.Show(struct {
		admincall.LinkOutcome
		Applied bool `json:"applied"`
	}{out, applied}, func(s *term.Sheet) {
		s.Line("%s %s", verb, topicsText(out.Topics))
		printSection(s, "problems:", problems)
	}), err)
}

func pruneAll(r *command.Run, link string, orphans []admincall.LinkOrphan, out *admincall.LinkOutcome) error {
	for batch := range slices.Chunk(orphans, pruneBatch) {
		if err := r.Do(func(ctx context.Context) error { return r.Client.Links.Prune(ctx, link, batch, out) }); err != nil {
			return err
		}
	}
	return nil
}

// readPruneAfter returns the value of --prune-after in milliseconds. It asks first if orphans are that old already.
func readPruneAfter(r *command.Run, name string) (*int64, error) {
	age := r.CLI.Duration("prune-after")
	if age != 0 && age < time.Second {
		return nil, term.Usage("--prune-after must be at least 1s, or 0 to keep orphaned mirrors")
	}
	link, err := describe(r, admincall.LinkStatusRequest{Name: name})
	if err != nil {
		return nil, err
	}
	if age > 0 && link.FeatureLevel < cluster.Level7 { // an older node would ignore the setting
		return nil, fmt.Errorf("--prune-after requires cluster feature level %d; upgrade every node, then run %s",
			cluster.Level7, r.Remedy(remedy.Upgrade.With()))
	}
	due := slices.DeleteFunc(olderThan(link.Orphans, age), func(o admincall.LinkOrphan) bool { return o.Protection != "" || o.HasTable })
	if age > 0 && len(due) > 0 {
		err = r.Confirm(pruneQuestion(due))
	}
	return new(age.Milliseconds()), err
}

func pruneQuestion(orphans []admincall.LinkOrphan) string {
	return fmt.Sprintf("delete %s, whose records the source no longer has,", topicsText(orphanNames(orphans)))
}

func olderThan(orphans []admincall.LinkOrphan, age time.Duration) []admincall.LinkOrphan {
	return slices.DeleteFunc(slices.Clone(orphans), func(o admincall.LinkOrphan) bool { return age > 0 && o.AgeMs < age.Milliseconds() })
}

func orphanNames(orphans []admincall.LinkOrphan) (names []string) {
	for _, o := range orphans {
		names = append(names, o.Name)
	}
	return names
}
