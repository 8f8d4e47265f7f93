package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
	"chronik/protocol/lag"
)

// Table is a topic's Iceberg table.
type Table struct {
	admincall.Table
	// Lag is the number of offsets that a read_committed consumer can read but the table has not ingested yet; -1 if
	// unknown.
	Lag int64 `json:"lag"`
}

// TableList is some tables, and how to query them.
type TableList struct {
	Tables  []Table           `json:"tables"`
	Catalog admincall.Catalog `json:"catalog"`
}

func (svc *TableService) list(ctx context.Context, topics ...string) (admincall.TableList, error) {
	got, err := extension.Do(ctx, svc.client.toCluster(), admincall.ListTables, admincall.ListTablesRequest{Topics: topics})
	if err != nil {
		return got, fmt.Errorf("cannot list Iceberg tables: %w", err)
	}
	return got, nil
}

// List returns the tables of some topics, or all that the user may see, by name. It includes those of deleted topics.
func (svc *TableService) List(ctx context.Context, topics ...string) (*TableList, error) {
	got, err := svc.list(ctx, topics...)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, t := range got.Tables {
		if followsTopic(t.Table) {
			names = append(names, t.Table.Topic)
		}
	}
	var m kadm.Metadata
	if len(names) > 0 {
		m, _ = svc.client.Metadata(ctx, names...) // without it, the lag is unknown
	}
	bounds := svc.client.undelayed().Records.boundsAt(ctx, m.Topics, partitionsOf(m.Topics.TopicsSet()), readCommitted)
	out := &TableList{Tables: []Table{}, Catalog: got.Catalog}
	for _, t := range got.Tables {
		var total lag.Total
		if followsTopic(t.Table) {
			for p := range m.Topics[t.Table.Topic].Partitions {
				log := bounds[TopicPartition{t.Table.Topic, p}]
				if next, known := t.Next[p]; known && log.start > next { // deleted before ingestion; the next commit records this
					t.Table.Missed += log.start - next
				}
				total.Add(t.Next[p], lag.Of(t.Next[p], log.start, log.end))
			}
		}
		out.Tables = append(out.Tables, Table{t.Table, total.Records()})
	}
	return out, nil
}

// Columns returns the columns of a topic's table.
func (svc *TableService) Columns(ctx context.Context, topic string) ([]admincall.Column, error) {
	columns, err := extension.Do(ctx, svc.client.toCluster(), admincall.TableColumns, admincall.TableColumnsRequest{Topic: topic})
	if errors.Is(err, kerr.ResourceNotFound) {
		return nil, fail(ErrNotFound, "topic %q has no table; see `table list`", topic)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the columns of the table of topic %q: %w", topic, err)
	}
	return columns, nil
}

// followsTopic reports whether t belongs to the current topic of its name: it is neither orphaned nor being dropped.
func followsTopic(t admincall.Table) bool {
	return t.State != admincall.TableOrphaned && t.State != admincall.TableDropping
}

// OfTopic returns a topic's table, or nil if it has none or the request fails.
func (svc *TableService) OfTopic(ctx context.Context, topic string) *admincall.Table {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout(ctx, 2*time.Second))
	defer cancel()
	got, _ := svc.list(ctx, topic)
	for _, t := range got.Tables {
		if followsTopic(t.Table) {
			return &t.Table
		}
	}
	return nil
}

// pick returns the single eligible table with the given topic name and id. id may be "" if the name is unambiguous. verb
// names the operation in errors.
func (svc *TableService) pick(ctx context.Context, topic, id, verb string, eligible func(admincall.Table) bool,
) (admincall.Table, error) {
	got, err := svc.list(ctx, topic)
	if err != nil {
		return admincall.Table{}, err
	}
	found := slices.DeleteFunc(got.Tables, func(t admincall.TablePositions) bool {
		return !eligible(t.Table) || (id != "" && t.Table.ID != id)
	})
	switch {
	case len(found) == 0 && id != "":
		return admincall.Table{}, fail(ErrNotFound, "topic %q has no table with the id %q to %s; see `table list`", topic, id, verb)
	case len(found) == 0:
		return admincall.Table{}, fail(ErrNotFound, "topic %q has no table to %s; see `table list`", topic, verb)
	case len(found) > 1:
		var choices []string
		for _, t := range found {
			choices = append(choices, fmt.Sprintf("--id=%s (%s, rows: %d)", t.Table.ID, t.Table.State, t.Table.Rows))
		}
		return admincall.Table{}, fail(ErrConflict, "%d tables have the name %q; add %s", len(found), topic,
			strings.Join(choices, " or "))
	}
	return found[0].Table, nil
}

// PlanDrop returns the table to drop. id may be "" if only one table has the name.
func (svc *TableService) PlanDrop(ctx context.Context, topic, id string) (admincall.Table, error) {
	t, err := svc.pick(ctx, topic, id, "drop", func(t admincall.Table) bool { return t.State != admincall.TableDropping })
	if err == nil && followsTopic(t) {
		err = svc.client.Topics.checkUnprotected(ctx, topic)
	}
	return t, err
}

// Drop applies a plan of PlanDrop.
func (svc *TableService) Drop(ctx context.Context, t admincall.Table) error {
	_, err := extension.Do(ctx, svc.client.toCluster(), admincall.DropTable,
		admincall.DropTableRequest{Topic: t.Topic, ID: t.ID, Generation: t.Generation})
	if err != nil {
		return fmt.Errorf("cannot drop the table of topic %q: %w", t.Topic, err)
	}
	return nil
}
