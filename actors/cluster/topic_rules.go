package cluster

import (
	"math"

	"chronik/protocol/config"
)

// TopicRules returns the rules that the cluster sets for topics.
func (im *Image) TopicRules() []config.TopicRule { return config.ParseTopicRules(im.BrokerConfigs[""]) }

// IsUnder reports whether a rule applies to the topic.
func (t *Topic) IsUnder(r config.TopicRule) bool { return !t.Internal && r.Covers(t.Name) }

// PartitionsUnder returns the number of partitions of all topics that a rule applies to.
func (im *Image) PartitionsUnder(r config.TopicRule) (count int64) {
	for _, t := range im.Topics {
		if t.IsUnder(r) {
			count += int64(len(t.Partitions))
		}
	}
	return count
}

// LayoutOf returns the properties that topic rules check, for a topic with these partitions and configs. A partition that
// is being reassigned counts with its target.
func LayoutOf(partitions []*Partition, configs map[string]string, b *config.Broker) config.TopicLayout {
	layout := config.TopicLayout{Replicas: math.MaxInt32, Defaults: &b.TopicDefaults}
	layout.Config, _ = config.EffectiveTopic(configs, b) // an invalid config does not affect the others
	for _, p := range partitions {
		nodes, _ := p.Aim()
		layout.Replicas = min(layout.Replicas, len(nodes))
	}
	return layout
}
