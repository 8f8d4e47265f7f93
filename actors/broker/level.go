package broker

import (
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// outdated returns why a node's program is too old for the cluster, or "". Such a node missed the upgrade while
// it was down, so its own directory does not keep it from starting.
func outdated(im *cluster.Image, id kafka.NodeID, s cluster.Supports) string {
	if s.MaxLevel() >= im.FeatureLevel() {
		return ""
	}
	return fmt.Sprintf("node %d supports only feature level %d, but the cluster is at level %d; "+
		"start it with a newer chronik-server", id, s.MaxLevel(), im.FeatureLevel())
}

// logPendingUpgrade reminds the operator that new features are off until the level is raised.
func (b *Broker) logPendingUpgrade() {
	if level := b.node.View.Image().FeatureLevel(); level < cluster.MaxLevel {
		b.log.Info("cluster feature level is below this node's; once all nodes are upgraded, "+
			"run "+remedy.Upgrade.With().String(), "feature_level", int(level), "supported", int(cluster.MaxLevel))
	}
}

// checkSettingLevels reports the settings that have no effect at the cluster's feature level. Only a node's own settings
// can be in that state, since such a dynamic config is refused.
func checkSettingLevels(conditions *health.Conditions, c *config.Broker, level cluster.FeatureLevel) {
	for _, s := range []struct {
		name  string
		on    bool
		needs cluster.FeatureLevel
	}{
		{config.DeletedTopicRetention, c.DeletedTopicRetention > 0, cluster.Level7},
		{config.NewPartitionsFromStart, c.ReadNewPartitions, cluster.Level8},
	} {
		if !s.on || level >= s.needs {
			conditions.Clear(health.OptionIgnored, s.name)
			continue
		}
		problem := fmt.Sprintf("%s has no effect: it needs feature level %d, and the cluster is at %d", s.name, s.needs, level)
		conditions.Raise(health.OptionIgnored, health.Condition{Subject: s.name, Problem: problem}.
			Advise("once all nodes run this release, run %s", remedy.Upgrade.With()))
	}
}
