package metadata

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// tableOf returns a topic's table if it has one, and the feature level lets tables change topics.
func (d *decider) tableOf(t *cluster.Topic) *cluster.Table {
	if !d.im.AtLeast(cluster.Level6) {
		return nil
	}
	return d.im.Tables[t.StoredAs()]
}

// formerTopic describes a topic that loses its table. mirror is nil unless a link will copy the topic again.
func formerTopic(t *cluster.Topic, mirror *cluster.Mirror) *cluster.FormerTopic {
	former := &cluster.FormerTopic{Configs: maps.Clone(t.Configs)}
	maps.DeleteFunc(former.Configs, func(name, _ string) bool {
		return name != config.DeletionProtection && !slices.Contains(config.TableConfigs, name)
	})
	if mirror == nil {
		return former
	}
	former.Cluster, former.SourceID = mirror.Cluster, mirror.SourceID
	if mirror.Cutover != nil && !mirror.Copying() {
		for _, p := range mirror.Cutover.Partitions {
			shared := p.End
			for _, aborted := range p.Aborted { // the table has skipped its records, but the source may commit them
				shared = min(shared, aborted.First)
			}
			former.Shared = append(former.Shared, shared)
		}
	}
	return former
}

// keepTable prepares a topic's table for the deletion of the topic.
func (d *decider) keepTable(t *cluster.Topic, drained []message.TopicLogs) {
	table := d.tableOf(t)
	if table == nil {
		return
	}
	var copiedAgain *cluster.Mirror
	if m := t.Mirror; m != nil && (m.Copying() || m.Discardable) {
		copiedAgain = m
	}
	kept := *table
	kept.Former = formerTopic(t, copiedAgain)
	i := slices.IndexFunc(drained, func(l message.TopicLogs) bool { return l.Topic == table.Topic })
	if i >= 0 || (d.im.FillsTable(t) && copiedAgain == nil) {
		kept.Former.Logs = message.UnknownLogs(t).Logs // the drain may not have known of the table, or of all partitions
	}
	if i >= 0 {
		copy(kept.Former.Logs, drained[i].Logs)
		kept.Former.PausedUntil = drained[i].PausedUntil
	}
	d.add(record{Tables: &tablesRecord{Set: []*cluster.Table{&kept}}})
}

// moveTable stores a changed table under another topic id. Its directory stays.
func (d *decider) moveTable(table cluster.Table, to kafka.TopicID) {
	from := table.Topic
	table.Home = table.ID()
	table.Topic = to
	d.add(record{Tables: &tablesRecord{Set: []*cluster.Table{&table}, Removed: []kafka.TopicID{from}}})
}

// detachTable detaches a table from a topic that continues to exist. The table is then like the table of a deleted topic.
func (d *decider) detachTable(table cluster.Table, former *cluster.FormerTopic) {
	table.Former = former
	d.moveTable(table, d.newID())
}

// takeDivergedTable keeps the table of a diverged topic for the mirror that replaces it, if the two have records in
// common. It returns the topic, which loses its table configs if the table was detached.
func (d *decider) takeDivergedTable(t *cluster.Topic, next *cluster.Mirror) *cluster.Topic {
	table, former := d.tableOf(t), formerTopic(t, next)
	if table == nil || !slices.ContainsFunc(former.Shared, func(end kafka.Offset) bool { return end > 0 }) {
		return t
	}
	d.detachTable(*table, former)
	d.removeTableConfigs(t)
	return d.im.Topics[t.Name]
}

func (d *decider) removeTableConfigs(t *cluster.Topic) {
	configs := maps.Clone(t.Configs)
	for _, name := range config.TableConfigs {
		delete(configs, name)
	}
	d.add(record{Configs: &configsRecord{Type: resourceTopic, Name: t.Name, Configs: configs}})
}

// inheritTable gives a new mirror the table of the topic that it replaces. If the table's configs are refused, the
// table stays stranded, and `table attach` says why.
func (d *decider) inheritTable(t *cluster.Topic) {
	var kept *cluster.Table
	for _, table := range d.im.Tables {
		if table.Name != t.Name || !mirrorsFormer(t, table.Former) || !d.im.Stranded(table) {
			continue
		}
		if kept == nil || cmp.Or(cmp.Compare(table.Committed, kept.Committed), slices.Compare(table.Topic[:], kept.Topic[:])) > 0 {
			kept = table
		}
	}
	if kept == nil {
		return
	}
	if code, _ := d.addTableConfigs(t, kept.Former.Configs, false); code == kerror.None {
		d.attachTable(kept, t.StoredAs(), 0)
	}
}

// mirrorsFormer reports whether a topic is a new mirror of a former topic's source. former may be nil.
func mirrorsFormer(t *cluster.Topic, former *cluster.FormerTopic) bool {
	return former != nil && t.Mirror != nil && former.Cluster != "" &&
		former.Cluster == t.Mirror.Cluster && former.SourceID == t.Mirror.SourceID
}

// addTableConfigs sets those of the configs that a topic lacks.
func (d *decider) addTableConfigs(t *cluster.Topic, configs map[string]string, enable bool) (kerror.Code, string) {
	r := &message.AlterResource{Type: resourceTopic, Name: t.Name}
	for _, name := range config.TableConfigs {
		value, wanted := configs[name]
		_, has := t.Configs[name]
		if name == config.TableEnable && enable {
			r.Ops = append(r.Ops, message.AlterConfig{Key: name, Op: config.OpSet, Value: new("true")})
		} else if wanted && !has {
			r.Ops = append(r.Ops, message.AlterConfig{Key: name, Op: config.OpSet, Value: &value})
		}
	}
	return d.alter(r)
}

// attachTable gives a stranded table to the topic that is stored under an id, whose own table is then stranded. The
// workers later map the table's positions to offsets in the topic's log. The topic inherits the table's deletion
// protection. now is 0 if unknown.
func (d *decider) attachTable(table *cluster.Table, to kafka.TopicID, now kafka.Timestamp) {
	t := d.im.Stored(to)
	if own := d.im.Tables[to]; own != nil {
		d.detachTable(*own, formerTopic(t, nil))
	}
	if d.im.CheckTableDeletable(table) != nil {
		configs := map[string]string{}
		maps.Copy(configs, t.Configs)
		configs[config.DeletionProtection] = "true"
		d.add(record{Configs: &configsRecord{Type: resourceTopic, Name: t.Name, Configs: configs}})
	}
	next := *table
	next.Name, next.Former = t.Name, nil
	next.Progress.Topic = to
	next.Progress.Rewrites.RestoredFrom = kafka.TopicID{}
	if seed := t.Partitions[0].Seed; seed != nil {
		next.Progress.Rewrites.RestoredFrom = seed.Topic
	}
	next.Progress.Partitions = min(next.Progress.Partitions, int32(len(t.Partitions)))
	next.Progress.Positions = map[kafka.PartitionIndex]cluster.TablePosition{}
	for i, p := range t.Partitions {
		old, read := table.Progress.Positions[p.Index]
		if !read {
			continue
		}
		position := old.AsAttached()
		unchecked := old.Adopted && d.im.Fence().Era() > 0 // it may be a position in another copy's log
		switch {
		case old.Attached: // the position was never mapped to the former topic
		case p.Seed != nil && p.Seed.Topic == table.Topic:
			position.OwnEpoch = p.SeedEpoch()
			if unchecked {
				position.OwnNext = old.OwnNext
			}
		case mirrorsFormer(t, table.Former) && i < len(table.Former.Shared):
			position.OwnNext = table.Former.Shared[i]
			if unchecked {
				position.OwnNext = min(position.OwnNext, old.OwnNext)
			}
		}
		next.Progress.Positions[p.Index] = position
	}
	for index, old := range table.Progress.Positions {
		if int(index) >= len(t.Partitions) && old.Next > 0 {
			next.Progress.Diverged += int64(old.Next)
			next.Progress.Gap = "topic " + t.Name + " lacks partitions that the table has read; their rows stay"
			next.Progress.GapAt = max(now, table.Committed, table.Progress.GapAt)
		}
	}
	d.moveTable(next, to)
}

// decideAttach decides CmdAttachTable.
func (d *decider) decideAttach(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level6, "attaching a table"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var c message.AttachTable
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	table, t := d.im.TableByID(c.Table), d.im.Stored(c.Topic)
	switch {
	case table == nil || t == nil:
		return refuse(kerror.ResourceNotFound, "the table or the topic does not exist; see `table list`"), nil
	case table.Topic == c.Topic:
		return decision{body: d.im.TableConfig(c.Topic).Retention}, nil
	case !d.im.Stranded(table):
		return refuse(kerror.InvalidRequest, "only the table of a deleted or diverged topic can be attached; see `table list`"), nil
	}
	protection := config.CheckDeletable(t.Name, t.Configs)
	if err := d.im.CheckTableDeletable(table); err != nil && protection == nil { // attaching would bypass the table's protection
		return refuse(kerror.PolicyViolation, err.Error()), nil
	}
	if own := d.im.Tables[c.Topic]; own != nil {
		if own.MayHaveRows() && protection != nil {
			return refuse(kerror.PolicyViolation, protection.Error()), nil
		}
		d.detachTable(*own, formerTopic(t, nil)) // before the topic gets the other table's retention
	}
	stranded := *table
	stranded.Name, stranded.Progress = t.Name, table.FinalProgress(max(c.At, table.Committed))
	stranded.Former = cmp.Or(table.Former, &cluster.FormerTopic{})
	if diverged := d.im.Stored(table.Topic); diverged != nil {
		stranded.Former = formerTopic(diverged, diverged.Mirror)
		d.removeTableConfigs(diverged)
	}
	d.add(record{Tables: &tablesRecord{Set: []*cluster.Table{&stranded}}}) // lets the topic configure the table's name
	if code, text := d.addTableConfigs(t, stranded.Former.Configs, true); code != kerror.None {
		return refuse(code, text), nil
	}
	d.attachTable(&stranded, c.Topic, c.At)
	return decision{body: d.im.TableConfig(c.Topic).Retention}, nil
}
