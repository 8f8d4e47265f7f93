package datacmd

import (
	"context"
	"fmt"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

type repairResult struct {
	tableTaskResult
	LostRows int64 `json:"lost_rows"`
	// Refilled and Gone are -1 in a dry run that has found lost rows.
	Refilled int64 `json:"refilled_rows"`
	Gone     int64 `json:"gone_rows"`
}

func repairTable(r *command.Run) error {
	task, err := command.Query(r, func(ctx context.Context) (*admin.TableTask, error) {
		return r.Client.NewRepair(ctx, r.CLI.Args().First(), r.CLI.String("id"))
	})
	if err != nil {
		return err
	}
	plan, err := runTableTask(r, task, true)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	table := fmt.Sprintf("the table of topic %q", task.Table.Topic)
	if plan.Lost == 0 && plan.Rows == 0 {
		return r.Show(repairResult{tableTaskResult: resultOf(task, plan, false)}, func(s *term.Sheet) { s.Line("%s is intact", table) })
	}
	err = r.Preview(func(s *term.Sheet) {
		if plan.Lost > 0 {
			s.Line("missing or corrupt in %s: %s", task.Table.Location, someOf(plan.LostNames, plan.Lost))
			s.Line("if you have copies, put them back instead; after a repair, %s", snapshotsNote)
		}
		if plan.Rows > 0 {
			s.Line("%s must be refilled; those that neither the topic nor another file has are gone for good", term.Plural(plan.Rows, "row"))
		}
	})
	if err != nil {
		return err
	}
	if plan.ErasuresLost {
		r.Note("warning: a list of erased rows is lost, so refills may bring them back; erase them again afterwards")
	}
	status := plan
	applied, err := r.Apply("repair "+table, func(context.Context) (err error) {
		if status, err = runTableTask(r, task, false); err != nil {
			return fmt.Errorf("the repair is incomplete: %w", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	status.Lost = max(status.Lost, plan.Lost) // a later coordinator finds none
	result := repairResult{resultOf(task, status, applied), status.Rows, status.Refilled, max(status.Rows-status.Refilled, 0)}
	if !applied && plan.Rows > 0 {
		result.Refilled, result.Gone = -1, -1
	}
	if extra := status.Refilled - status.Rows; extra > 0 {
		r.Note("warning: %s more than the lost ones came back; repeat earlier erasures, and erase expired rows with --before",
			term.Plural(extra, "row"))
	}
	return r.Show(result, func(s *term.Sheet) {
		if applied {
			s.Line("repaired %s: %s refilled, %d gone for good", table, term.Plural(result.Refilled, "row"), result.Gone)
		}
		result.showEnd(s, task.Table)
	})
}
