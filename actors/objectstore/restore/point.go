package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// pointID names a restore point in any store.
type pointID struct{ source, id string }

// storedLogs are the partitions of a restore point.
type storedLogs map[restorepoint.PartitionID]*storedLog

// loadLogs downloads and verifies the description of a point's partitions. If a part is corrupt, it returns the
// partitions of the other parts along with the error. It blocks.
func loadLogs(ctx context.Context, open opener, point pointID) (storedLogs, error) {
	store, err := open(point.source)
	if err != nil {
		return nil, err
	}
	m, err := restorepoint.Load(ctx, store, point.id)
	if err != nil {
		return nil, err
	}
	catalog, err := m.ReadCatalog(ctx, store)
	if err != nil {
		return nil, err
	}
	logs, committing := storedLogs{}, map[kafka.ProducerID]bool{}
	for _, id := range catalog.Committing {
		committing[id] = true
	}
	return logs, m.EachPartition(ctx, store, func(p *restorepoint.Partition) error {
		if err := p.UseCopies(ctx, store); err != nil {
			return err
		}
		logs[p.PartitionID] = &storedLog{checkpoint: p.Checkpoint, tiered: p.Tiered, pieces: p.Pieces, committing: committing,
			taken: kafka.Timestamp(m.Time.UnixMilli())}
		return nil
	})
}

func (l storedLogs) find(seed *cluster.Seed, partition int32) (*storedLog, error) {
	if len(seed.Gaps) > 0 && seed.Gaps[0].Whole {
		return &storedLog{}, nil
	}
	log := l[restorepoint.PartitionID{Topic: seed.Topic, Index: kafka.PartitionIndex(partition)}]
	if log == nil {
		return nil, fmt.Errorf("restore point %s lacks partition %d of topic %v", seed.Point, partition, seed.Topic)
	}
	return log, nil
}

// errAbsent marks the error for a partition that is missing from a partial point.
var errAbsent = errors.New("is partial")

// storedRows are partitions of a restore point, without their checkpoints.
type storedRows map[restorepoint.PartitionID]*restorepoint.Partition

// readRows returns the partitions of some topics. Unless partial is set, none may be missing.
func readRows(ctx context.Context, store objectstore.Store, m *restorepoint.Manifest, topics []restorepoint.Topic,
	partial bool) (storedRows, error) {
	rows, wanted := storedRows{}, map[kafka.TopicID]bool{}
	for _, t := range topics {
		wanted[t.ID] = true
	}
	err := m.EachPartition(ctx, store, func(p *restorepoint.Partition) error {
		if wanted[p.Topic] {
			p.Checkpoint, rows[p.PartitionID] = nil, p
		}
		return nil
	})
	if err != nil && !restorepoint.Damaged(err) {
		return nil, err
	}
	for _, t := range topics {
		for i := range kafka.PartitionIndex(t.Partitions) {
			if !partial && rows[restorepoint.PartitionID{Topic: t.ID, Index: i}] == nil {
				return nil, cmp.Or(err, fmt.Errorf("point %s %w: it lacks partition %s-%d", m.ID, errAbsent, t.Name, i))
			}
		}
	}
	return rows, nil
}

// terms returns each topic's highest term.
func (rows storedRows) terms() map[kafka.TopicID]wal.Term {
	terms := map[kafka.TopicID]wal.Term{}
	for id, p := range rows {
		terms[id.Topic] = max(terms[id.Topic], p.Term)
	}
	return terms
}

// salvageable reports whether a partial restore gets past an error about rows or pieces.
func salvageable(err error) bool { return errors.Is(err, errAbsent) || restorepoint.Damaged(err) }
