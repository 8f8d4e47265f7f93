package config

import "time"

// The configs of a topic's Iceberg table.
const (
	TableEnable    = "iceberg.enable"
	TableInterval  = "iceberg.commit.interval.ms"
	TableRetention = "iceberg.retention.ms"
)

// TopicTable has the configs of a topic's Iceberg table.
type TopicTable struct {
	Enabled   bool
	Interval  time.Duration // 0 unless it is set; see CommitInterval
	Retention time.Duration // no limit unless it is positive
}

// CommitInterval returns the time between two commits of a table that has no backlog.
func (t TopicTable) CommitInterval() time.Duration {
	if t.Interval == 0 {
		return time.Minute
	}
	return t.Interval
}

// TableOf returns the table configs of a topic with these overrides. They have no broker defaults.
func TableOf(overrides map[string]string) TopicTable {
	var t Topic
	for _, name := range []string{TableEnable, TableInterval, TableRetention} {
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
