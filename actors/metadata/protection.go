package metadata

import (
	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// checkProtectionLevel refuses deletion.protection while a node may run a release that ignores it.
func checkProtectionLevel(im *cluster.Image, configs map[string]string) error {
	if _, set := configs[config.DeletionProtection]; !set {
		return nil
	}
	return im.Require(cluster.Level4, config.DeletionProtection)
}

// validateTiering checks a change of a topic's configs. If the cluster has an object store, a node that was started
// without it applies the same rules. Turning tiering on is not checked there, as on any node without a store.
func (d *decider) validateTiering(old, next map[string]string) error {
	broker := *d.broker
	was, _ := config.EffectiveTopic(old, d.broker)
	now, _ := config.EffectiveTopic(next, d.broker)
	if d.im.ObjectStore != nil && (was.Tier.Enabled || !now.Tier.Enabled) {
		broker.Tiering.Store = true
	}
	return config.ValidateTiering(old, next, &broker)
}
