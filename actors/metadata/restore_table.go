package metadata

import (
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// admitRestoredTable refuses a restored topic for whose table there is no room.
func (d *decider) admitRestoredTable(t *message.CreateTopic) error {
	if t.Table != nil && len(d.im.Tables) >= cluster.MaxTables && d.im.KeptTable(t.Table) == nil {
		return errTooManyTables
	}
	return nil
}

// restoreTable gives a restored topic the table that its deleted original left behind, or else a copy of the one in the
// restore point.
func (d *decider) restoreTable(t *message.CreateTopic, id kafka.TopicID) {
	if t.Table == nil || !d.im.AtLeast(cluster.Level6) {
		return
	}
	if kept := d.im.KeptTable(t.Table); kept != nil {
		table := *kept
		table.Progress = kept.FinalProgress(max(t.TableAt, kept.Committed))
		t.Table.Rewind(&table.Progress, t.TableAt)
		d.attachTable(&table, id, t.TableAt)
	} else {
		d.add(record{Tables: &tablesRecord{Set: []*cluster.Table{{Topic: id, Name: t.Name, Seed: t.Table}}}})
	}
}
