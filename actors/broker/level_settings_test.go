package broker

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/protocol/config"
)

func TestSettingAboveTheFeatureLevelIsReported(t *testing.T) {
	for _, c := range []struct {
		on    bool
		level cluster.FeatureLevel
		want  bool
	}{{true, cluster.Level7, true}, {true, cluster.Level8, false}, {false, cluster.Level7, false}} {
		var conditions health.Conditions
		settings := &config.Broker{ReadNewPartitions: c.on}
		checkNewPartitionsSetting(&conditions, settings, cluster.Level6) // before an upgrade
		checkNewPartitionsSetting(&conditions, settings, c.level)
		if got := conditions.Clear(health.OptionIgnored, config.NewPartitionsFromStart); got != c.want {
			t.Errorf("%+v: reported is %v", c, got)
		}
	}
}
