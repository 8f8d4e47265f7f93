package cluster

import (
	"fmt"

	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// FormerTopic describes a table's topic after the topic was deleted, or the table was detached from it.
type FormerTopic struct {
	// Configs holds the topic's table configs and its deletion protection. Retention and protection still apply.
	Configs map[string]string `json:"Configs,omitempty"`
	// Logs holds the bounds of each partition at the deletion of a topic that was filling the table, until the
	// coordinator has recorded the FinalProgress.
	Logs []LogBounds `json:"Logs,omitempty"`
	// PausedUntil is the time up to which no replica accepts records beyond Logs, or 0 if any partition was not paused.
	PausedUntil kafka.Timestamp `json:"PausedUntil,omitempty"`

	// Cluster and SourceID name a link's source topic, whose next mirror takes over the table. Shared holds, for each
	// partition, the offset before which the source has the same records, if that is known.
	Cluster  string         `json:"Cluster,omitempty"`
	SourceID kafka.TopicID  `json:"SourceID,omitzero"`
	Shared   []kafka.Offset `json:"Shared,omitempty"`
}

// LogBounds is a partition's log start offset and end. End is NoOffset if they are unknown.
type LogBounds struct {
	Start kafka.Offset `json:"Start"`
	End   kafka.Offset `json:"End"`
}

// Unread returns how many offsets of the logs the table has not read, and how many logs have unknown bounds.
// t may be nil.
func (t *Table) Unread(logs []LogBounds) (offsets int64, unknown int) {
	for index, log := range logs {
		position, known := t.Position(kafka.PartitionIndex(index))
		switch {
		case log.End == kafka.NoOffset:
			unknown++
		case position.Adopted: // it may have been reached in another copy's log
			offsets += int64(max(log.End-max(min(position.Next, position.OwnNext), log.Start), 0))
		case known && !position.Attached:
			offsets += int64(max(log.End-position.Next, 0))
		default:
			offsets += int64(log.End - log.Start)
		}
	}
	return offsets, unknown
}

// FinalProgress returns the table's progress, with the offsets that were unread at the deletion of its topic recorded as
// a gap.
func (t *Table) FinalProgress(now kafka.Timestamp) TableProgress {
	p := t.Progress
	if t.Former == nil {
		return p
	}
	offsets, unknown := t.Unread(t.Former.Logs)
	unpaused := len(t.Former.Logs) > 0 && now >= t.Former.PausedUntil
	if offsets == 0 && unknown == 0 && !unpaused {
		return p
	}
	p.Missed += offsets
	p.Gap, p.GapAt = fmt.Sprintf("topic %s was deleted before the table had %d of its offsets", t.Name, offsets), now
	if unknown > 0 {
		p.Gap = fmt.Sprintf("topic %s was deleted while %d of its partitions did not answer, so the table may lack records",
			t.Name, unknown)
	} else if offsets == 0 {
		p.Gap = fmt.Sprintf("the table may lack the last records of deleted topic %s: "+
			"writes may have continued after the last count", t.Name)
	}
	return p
}

// KeepGap merges a recorded gap into p. A topic's deletion records its gap only in the cluster's metadata, so a version
// that was written meanwhile lacks it. Missed may then count offsets that the version has read.
func (p *TableProgress) KeepGap(recorded *TableProgress) {
	p.Missed = max(p.Missed, recorded.Missed)
	if recorded.GapAt > p.GapAt {
		p.Gap, p.GapAt = recorded.Gap, recorded.GapAt
	}
}

// TableConfig returns the configs of the table with this Topic. A table without a topic is never enabled.
func (im *Image) TableConfig(id kafka.TopicID) (c config.TopicTable) {
	if topic := im.Stored(id); topic != nil {
		c = config.TableOf(topic.Configs)
		if !c.Enabled && !im.AtLeast(Level6) { // a rollback could not bring the rows back
			c.Retention = 0
		}
		return c
	}
	if t := im.Tables[id]; t != nil && t.Former != nil {
		c = config.TableOf(t.Former.Configs)
		c.Enabled = false
	}
	return c
}

// MayHaveRows reports whether the table has rows, or is being restored.
func (t *Table) MayHaveRows() bool { return t.Rows > 0 || t.Seed != nil }

// CheckTableDeletable refuses to remove the rows of a protected table. A table without a topic can still be protected,
// since a cluster link detaches tables from protected topics too.
func (im *Image) CheckTableDeletable(t *Table) error {
	if topic := im.Stored(t.Topic); topic != nil {
		return config.CheckDeletable(topic.Name, topic.Configs)
	}
	if t.Former == nil || !t.MayHaveRows() || config.CheckDeletable(t.Name, t.Former.Configs) == nil {
		return nil
	}
	return fmt.Errorf("the table inherits %s=true from topic %q; attach it to a protected topic, then turn off that topic's protection",
		config.DeletionProtection, t.Name)
}

// TableByID returns the table with an ID, or nil.
func (im *Image) TableByID(id kafka.TopicID) *Table {
	for _, t := range im.Tables {
		if t.ID() == id {
			return t
		}
	}
	return nil
}

// Stranded reports whether a table can be attached to another topic: its own was deleted, or set aside by a link.
func (im *Image) Stranded(t *Table) bool {
	topic := im.Stored(t.Topic)
	diverged := topic != nil && topic.Mirror != nil && topic.Mirror.DivergedFrom != ""
	return t.Version > 0 && (topic == nil || diverged)
}

// AsAttached converts the position for use in another topic, whose log is not known to share any records with this one.
func (p TablePosition) AsAttached() TablePosition {
	return TablePosition{Next: p.Next, Epoch: kafka.NoLeaderEpoch, CRC: p.CRC, Time: p.Time,
		Attached: true, OwnNext: kafka.NoOffset, OwnEpoch: kafka.NoLeaderEpoch}
}

// SeedEpoch returns the leader epoch with which a partition's restored records end, or NoLeaderEpoch.
func (p *Partition) SeedEpoch() kafka.LeaderEpoch {
	switch {
	case p.Seed != nil:
		return kafka.LeaderEpoch(p.Seed.Term)
	case p.RestoredTerm != 0:
		return kafka.LeaderEpoch(p.RestoredTerm)
	}
	return kafka.NoLeaderEpoch
}
