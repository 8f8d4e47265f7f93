package metadata

import (
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// keptTable returns the table that the original of a restored topic has left behind, or nil.
func (d *decider) keptTable(t *message.CreateTopic) *cluster.Table {
	if t.Seed == nil || !d.im.AtLeast(cluster.Level6) {
		return nil
	}
	for _, table := range d.im.SortedTables() {
		same := table.Topic == t.Seed.Topic
		if t.Table != nil {
			same = table.Dir() == t.Table.Sources[0].Dir()
		}
		if same && d.im.Stored(table.Topic) == nil && (table.Version > 0 || table.Seed != nil) {
			return table
		}
	}
	return nil
}

// admitRestoredTable refuses a restored topic for whose table there is no room.
func (d *decider) admitRestoredTable(t *message.CreateTopic) error {
	if t.Table != nil && len(d.im.Tables) >= cluster.MaxTables && d.keptTable(t) == nil {
		return errTooManyTables
	}
	return nil
}

// restoreTable gives a restored topic the kept table of its original, or else a copy of the one in the restore point.
func (d *decider) restoreTable(t *message.CreateTopic, id kafka.TopicID) {
	if kept := d.keptTable(t); kept != nil {
		table := *kept
		t.Table.Rewind(&table.Progress, table.Committed)
		d.attachTable(&table, id)
	} else if t.Table != nil && d.im.AtLeast(cluster.Level6) {
		d.add(record{Tables: &tablesRecord{Set: []*cluster.Table{{Topic: id, Name: t.Name, Seed: t.Table}}}})
	}
}
