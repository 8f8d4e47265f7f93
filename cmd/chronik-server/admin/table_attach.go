package admin

import (
	"context"
	"fmt"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
)

// AttachPlan is a plan to attach a stranded table to a topic.
type AttachPlan struct {
	Topic string          `json:"topic"`
	Table admincall.Table `json:"table"`
	// Replaces is the topic's current table, which becomes stranded, or nil.
	Replaces *admincall.Table `json:"replaces"`
	admincall.AttachedTable
}

// PlanAttach finds the stranded table of the topic from. id may be "" if there is only one.
func (svc *TableService) PlanAttach(ctx context.Context, topic, from, id string) (*AttachPlan, error) {
	table, err := svc.pick(ctx, from, id, "attach", func(t admincall.Table) bool { return t.Stranded })
	if err != nil {
		return nil, err
	}
	named, err := svc.list(ctx, topic)
	if err != nil {
		return nil, err
	}
	plan := &AttachPlan{Topic: topic, Table: table}
	for _, t := range named.Tables {
		if followsTopic(t.Table) && t.Table.ID != table.ID {
			plan.Replaces = &t.Table
		}
	}
	return plan, svc.Attach(ctx, plan, true)
}

// Attach applies a plan, or only checks it.
func (svc *TableService) Attach(ctx context.Context, plan *AttachPlan, dryRun bool) (err error) {
	plan.AttachedTable, err = extension.Do(ctx, svc.client.toCluster(), admincall.AttachTable,
		admincall.AttachTableRequest{Topic: plan.Topic, From: plan.Table.Topic, ID: plan.Table.ID, DryRun: dryRun})
	if err != nil {
		return fmt.Errorf("cannot attach the table to topic %q: %w", plan.Topic, err)
	}
	return nil
}
