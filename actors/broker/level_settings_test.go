package broker

import (
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/protocol/config"
)

func TestSettingsAboveTheFeatureLevelAreReported(t *testing.T) {
	on := &config.Broker{ReadNewPartitions: true, DeletedTopicRetention: time.Hour}
	for _, c := range []struct {
		settings            *config.Broker
		level               cluster.FeatureLevel
		deletion, fromStart bool
	}{
		{on, cluster.Level6, true, true},
		{on, cluster.Level7, false, true},
		{on, cluster.Level8, false, false},
		{&config.Broker{}, cluster.Level6, false, false},
	} {
		var conditions health.Conditions
		checkSettingLevels(&conditions, c.settings, cluster.Level6) // before an upgrade
		checkSettingLevels(&conditions, c.settings, c.level)
		deletion := conditions.Clear(health.OptionIgnored, config.DeletedTopicRetention)
		fromStart := conditions.Clear(health.OptionIgnored, config.NewPartitionsFromStart)
		if deletion != c.deletion || fromStart != c.fromStart {
			t.Errorf("level %d: reported %v and %v, want %v and %v", c.level, deletion, fromStart, c.deletion, c.fromStart)
		}
	}
}
