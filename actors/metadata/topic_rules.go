package metadata

import (
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
)

// ruleChecker applies the cluster's topic rules to the changes of one command. A topic that breaks a rule already
// may change in every way that does not make it worse.
type ruleChecker struct {
	im    *cluster.Image
	rules []config.TopicRule
	// partitions caches Image.PartitionsUnder, since a command may create thousands of topics.
	partitions map[config.TopicRule]int64
}

// rules returns the command's checker. A command that changes the rules is checked against the rules as of the first
// call.
func (d *decider) rules() *ruleChecker {
	if d.checker == nil {
		d.checker = &ruleChecker{im: d.im, rules: d.im.TopicRules(), partitions: map[config.TopicRule]int64{}}
	}
	return d.checker
}

// checkChange returns an error if a topic would break a rule by more than it does now. old is nil for a new topic.
// exempt names the rules to skip.
func (c *ruleChecker) checkChange(topic string, old *config.TopicLayout, next config.TopicLayout, exempt ...string) error {
	for _, r := range c.rules {
		if !r.Covers(topic) || slices.Contains(exempt, r.Name()) {
			continue
		}
		if violation := r.Violation(old, next); violation != "" {
			return fmt.Errorf("topic %s would break the rule %s: %s", topic, r, violation)
		}
	}
	return nil
}

// reservePartitions counts new partitions of a topic, or returns an error if they are too many. It must be the last
// check before they are added.
func (c *ruleChecker) reservePartitions(topic string, count int) error {
	totals := map[config.TopicRule]int64{}
	for _, r := range c.rules {
		limit, ok := r.MaxPartitions()
		if !ok || !r.Covers(topic) {
			continue
		}
		if _, known := c.partitions[r]; !known {
			c.partitions[r] = c.im.PartitionsUnder(r)
		}
		totals[r] = c.partitions[r] + int64(count)
		if totals[r] > limit {
			return fmt.Errorf("topic %s would break the rule %s: the topics with this prefix would have %d partitions; "+
				"use fewer, or delete unused topics", topic, r, totals[r])
		}
	}
	maps.Copy(c.partitions, totals)
	return nil
}

// admitNewTopic applies the rules to a topic that is about to be created. A mirror counts as an existing topic:
// refusing it would leave its source without a standby.
func (d *decider) admitNewTopic(t *message.CreateTopic, ps []*cluster.Partition) error {
	if t.Mirror != nil {
		return nil
	}
	var exempt []string
	if t.Seed != nil { // enforcing the maximum retention might delete the restored records at once
		exempt = []string{config.RuleMaxRetention}
	}
	if err := d.rules().checkChange(t.Name, nil, cluster.LayoutOf(ps, t.Configs, d.broker), exempt...); err != nil {
		return err
	}
	return d.rules().reservePartitions(t.Name, len(ps))
}

// admitGrowth applies the rules to partitions that are about to be added. A mirror follows its source regardless.
func (d *decider) admitGrowth(t *cluster.Topic, added []*cluster.Partition) error {
	if t.Mirror.ReadOnly() {
		return nil
	}
	old := cluster.LayoutOf(t.Partitions, t.Configs, d.broker)
	if err := d.rules().checkChange(t.Name, &old, cluster.LayoutOf(added, t.Configs, d.broker)); err != nil {
		return err
	}
	return d.rules().reservePartitions(t.Name, len(added))
}

// admitTopicConfigs applies the rules to the new configs of a topic.
func (d *decider) admitTopicConfigs(t *cluster.Topic, next map[string]string) error {
	if t.Internal {
		return nil
	}
	old := cluster.LayoutOf(nil, t.Configs, d.broker)
	return d.rules().checkChange(t.Name, &old, cluster.LayoutOf(nil, next, d.broker))
}

// admitReplicas applies the rules to a reassignment. It compares with the partition's present replicas, not with an
// earlier target, so that a reassignment can always be canceled.
func (d *decider) admitReplicas(t *cluster.Topic, p *cluster.Partition, replicas int) error {
	if t.Internal || replicas >= len(p.Replicas) {
		return nil
	}
	old := cluster.LayoutOf(nil, t.Configs, d.broker)
	next := old
	old.Replicas, next.Replicas = len(p.Replicas), replicas
	return d.rules().checkChange(t.Name, &old, next)
}
