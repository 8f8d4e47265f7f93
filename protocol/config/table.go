package config

import (
	"cmp"
	"time"
)

// The configs of a topic's Iceberg table.
const (
	TableEnable    = "iceberg.enable"
	TableInterval  = "iceberg.commit.interval.ms"
	TableRetention = "iceberg.retention.ms"
	TableSnapshots = "iceberg.snapshot.retention.ms"
)

// TableConfigs lists them.
var TableConfigs = []string{TableEnable, TableInterval, TableRetention, TableSnapshots}

// TopicTable has the configs of a topic's Iceberg table.
type TopicTable struct {
	Enabled   bool
	Retention time.Duration // no limit unless it is positive

	interval, snapshots time.Duration // 0 unless they are set
}

// CommitInterval returns the time between two commits of a table that has no backlog.
func (t TopicTable) CommitInterval() time.Duration { return cmp.Or(t.interval, time.Minute) }

// SnapshotRetention returns the age at which a snapshot expires, unless it is the current one.
func (t TopicTable) SnapshotRetention() time.Duration { return cmp.Or(t.snapshots, 6*time.Hour) }

// TableOf returns the table configs of a topic with these overrides. They have no broker defaults.
func TableOf(overrides map[string]string) TopicTable {
	var t Topic
	for _, name := range TableConfigs {
		if text, set := overrides[name]; set {
			if v, err := findTopic(name).accept(text); err == nil {
				findTopic(name).topic(&t, v)
			}
		}
	}
	return t.Table
}

// Standalone reports whether the node runs without raft-cluster.
func (b *Broker) Standalone() bool { return b.settings != nil && b.settings.Mode == Standalone }

func positiveOrUnlimited(name string, v value) error {
	if v.num == -1 {
		return nil
	}
	return atLeast(1)(name, v)
}
