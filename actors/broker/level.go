package broker

import (
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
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
