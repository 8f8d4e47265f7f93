package linkcmd

import (
	"context"
	"fmt"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func copyOffsets(r *command.Run) error {
	group, back := r.CLI.Args().Get(1), r.CLI.Bool("to-source")
	if back == r.CLI.Bool("from-source") {
		return term.Usage("specify either --to-source or --from-source")
	}
	link, err := describeSelected(r, true)
	if err != nil {
		return err
	}
	source, disconnect, err := dialSource(r, link)
	if err != nil {
		return err
	}
	defer disconnect()
	from := source
	to := r.Client
	question := "take the offsets of group %q from %s, and overwrite those"
	if back {
		from, to = to, from
		question = "overwrite the offsets of group %q in %s with those"
	}
	plan, err := command.Query(r, func(ctx context.Context) (*admin.ResetPlan, error) {
		return to.Links.PlanOffsetCopy(ctx, from, link, group)
	})
	if err != nil {
		return err
	}
	err = r.Preview(func(s *term.Sheet) {
		s.Row("TOPIC", "PARTITION", "CURRENT", "NEW", "END")
		for _, x := range plan.Changes {
			s.Row(x.Topic, x.Partition, term.CountText(x.Current), x.New, x.EndOffset)
		}
	})
	if err != nil {
		return err
	}
	applied, err := r.Apply(fmt.Sprintf(question, group, sourceText(link.Chronik, link.SourceID)),
		func(ctx context.Context) error { return to.Offsets.Reset(ctx, plan) })
	if err != nil {
		return err
	}
	return r.Show(struct {
		*admin.ResetPlan
		Applied bool `json:"applied"`
	}{plan, applied}, func(s *term.Sheet) {
		if applied {
			s.Line("copied %s of group %s", term.Plural(len(plan.Changes), "offset"), group)
		} else {
			s.Line("no changes made (--dry-run)")
		}
	})
}
