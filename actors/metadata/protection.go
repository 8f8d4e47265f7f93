package metadata

import (
	"errors"
	"fmt"

	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// requireLevels refuses a config while a node may run a release that does not know it.
func requireLevels(im *cluster.Image, needs []config.Need) error {
	for _, need := range needs {
		if err := im.Require(cluster.FeatureLevel(need.Level), need.Feature); err != nil {
			return err
		}
	}
	return nil
}

// validateTiering checks a change of a topic's configs. If the cluster has an object store, a node that was started
// without it applies the same rules. Turning tiering on is checked only if the node knows that the brokers allow it.
func (d *decider) validateTiering(old, next map[string]string) error {
	broker := *d.broker
	was, _ := config.EffectiveTopic(old, d.broker)
	now, _ := config.EffectiveTopic(next, d.broker)
	if d.im.ObjectStore != nil && (broker.Tiering.Enabled || was.Tier.Enabled || !now.Tier.Enabled) {
		broker.Tiering.Store = true
	}
	return config.ValidateTiering(old, next, &broker)
}

// checkInternal refuses the configs that would hold up an internal topic.
func checkInternal(internal bool, configs map[string]string) error {
	switch {
	case internal && config.DelayOf(configs) > 0:
		return fmt.Errorf("an internal topic cannot have %s", config.DeliveryDelay)
	case internal && config.TableOf(configs).Enabled:
		return fmt.Errorf("an internal topic cannot have %s", config.TableEnable)
	}
	return nil
}

// checkSchemasKept refuses configs that would let schemas expire.
func checkSchemasKept(t *cluster.Topic, configs map[string]string) error {
	if policy, set := configs["cleanup.policy"]; t.HoldsSchemas() && set && policy != "compact" {
		return errors.New("the schema registry's topic needs cleanup.policy=compact")
	}
	return nil
}
