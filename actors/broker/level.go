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

// checkNewPartitionsSetting reports that the node's own setting has no effect at the cluster's feature level. A dynamic
// config would have been refused.
func checkNewPartitionsSetting(conditions *health.Conditions, c *config.Broker, level cluster.FeatureLevel) {
	const name = config.NewPartitionsFromStart
	if !c.ReadNewPartitions || level >= cluster.Level8 {
		conditions.Clear(health.OptionIgnored, name)
		return
	}
	problem := fmt.Sprintf("%s has no effect: it needs feature level %d, and the cluster is at %d", name, cluster.Level8, level)
	conditions.Raise(health.OptionIgnored, health.Condition{Subject: name, Problem: problem}.
		Advise("once all nodes run this release, run %s", remedy.Upgrade.With()))
}
