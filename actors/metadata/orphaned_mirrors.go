package metadata

import (
	"fmt"
	"maps"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// suspendRetention keeps the records of a deleted topic's mirror at its promotion. They may be long past their retention.
func (d *decider) suspendRetention(t *cluster.Topic) {
	configs := map[string]string{}
	maps.Copy(configs, t.Configs)
	configs["retention.ms"], configs["retention.bytes"] = "-1", "-1"
	d.add(record{Configs: &configsRecord{Type: resourceTopic, Name: t.Name, Configs: configs}})
}

// pruneOrphans deletes orphaned mirrors, unless one of them has changed.
func (d *decider) pruneOrphans(orphans []message.MirrorChange) decision {
	var c message.DeleteTopics
	for _, o := range orphans {
		t := d.im.Topics[o.Topic]
		if t == nil || t.StoredAs() != o.StoredAs || !d.im.Prunable(t) || t.Mirror.Revision != o.Mirror.Revision {
			return refuse(kerror.InvalidUpdateVersion, fmt.Sprintf("topic %s has just changed; try again", o.Topic))
		}
		c.Topics = append(c.Topics, message.TopicName{Name: t.Name})
	}
	return d.deleteTopics(&c)
}
