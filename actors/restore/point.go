package restore

import (
	"context"
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/restorepoint"
	"chronik/protocol/kafka"
)

// pointID names a restore point in any store.
type pointID struct{ source, id string }

// storedLogs are the partitions of a restore point.
type storedLogs map[restorepoint.PartitionID]*storedLog

// loadLogs downloads and verifies the description of a point's partitions. It blocks.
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
		logs[p.PartitionID] = &storedLog{checkpoint: p.Checkpoint, pieces: p.Pieces, committing: committing,
			taken: kafka.Timestamp(m.Time.UnixMilli())}
		return nil
	})
}

func (l storedLogs) find(seed *cluster.Seed, partition int32) (*storedLog, error) {
	log := l[restorepoint.PartitionID{Topic: seed.Topic, Index: kafka.PartitionIndex(partition)}]
	if log == nil {
		return nil, fmt.Errorf("restore point %s lacks partition %d of topic %v", seed.Point, partition, seed.Topic)
	}
	return log, nil
}
