package config

import "testing"

func TestSettingsBeyondLimitsAreRefused(t *testing.T) {
	for _, c := range []struct{ name, accepted, refused string }{
		{"num.partitions", "10000", "1000000"},
		{"offsets.topic.num.partitions", "10000", "10001"},
		{"transaction.state.log.num.partitions", "10000", "10001"},
		{"share.coordinator.state.topic.num.partitions", "10000", "10001"},
		{"node.memory.bytes", "-1", "1024"},
	} {
		for value, ok := range map[string]bool{c.accepted: true, c.refused: false} {
			_, err := EffectiveBroker(&Settings{Kafka: map[string]string{c.name: value}}, nil, nil)
			if (err == nil) != ok {
				t.Errorf("%s=%s: %v", c.name, value, err)
			}
		}
	}
}
