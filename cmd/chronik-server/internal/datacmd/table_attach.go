package datacmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

func attachTable(r *command.Run) error {
	topic := r.CLI.Args().First()
	plan, err := command.Query(r, func(ctx context.Context) (*admin.AttachPlan, error) {
		return r.Client.Tables.PlanAttach(ctx, topic, cmp.Or(r.CLI.String("from"), topic), r.CLI.String("id"))
	})
	if err != nil {
		return err
	}
	if own := plan.Replaces; own != nil {
		r.Note("warning: the topic's own table (id %s, %s) leaves the catalog, and keeps its files; "+
			"the attached table gets only those of its records that the topic still has", own.ID, term.Plural(own.Rows, "row"))
	}
	if plan.RetentionMs > 0 && (plan.Table.RetentionMs == 0 || plan.RetentionMs < plan.Table.RetentionMs) {
		r.Note("warning: the topic's %s will delete the rows that are older than %s", config.TableRetention,
			term.Roughly(time.Duration(plan.RetentionMs)*time.Millisecond))
	}
	what := fmt.Sprintf("the table %s with its %s to topic %q", plan.Table.ID, term.Plural(plan.Table.Rows, "row"), topic)
	applied, err := r.Apply("attach "+what, func(ctx context.Context) error { return r.Client.Tables.Attach(ctx, plan, false) })
	if err != nil {
		return err
	}
	return r.Show(struct {
		*admin.AttachPlan
		Applied bool `json:"applied"`
	}{plan, applied}, func(s *term.Sheet) {
		if applied {
			s.Line("attached %s", what)
			return
		}
		s.Line("would attach %s", what)
		s.Line(command.DryRunNote)
	})
}
