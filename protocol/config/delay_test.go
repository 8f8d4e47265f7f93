package config

import "testing"

func TestDelayRefusesContradictions(t *testing.T) {
	b := &Broker{TopicDefaults: Topic{Delete: true, RetentionMs: 5000}}
	for _, c := range []struct {
		delay, name, value string
		valid              bool
	}{
		{"4999", "retention.bytes", "0", true},
		{"5000", "retention.bytes", "-1", false},
		{"5000", "retention.ms", "-1", true},
		{"5000", "cleanup.policy", "compact", true},
		{"1000", "retention.ms", "1000", false},
		{"1000", "message.timestamp.type", "CreateTime", false},
		{"0", "message.timestamp.type", "CreateTime", true},
		{"-1", "retention.ms", "-1", false},
		{"9223372036854775807", "retention.ms", "-1", false},
	} {
		if err := ValidateTopic(map[string]string{DeliveryDelay: c.delay, c.name: c.value}, b); (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestShortDefaultRetentionCountsFromTheRelease(t *testing.T) {
	b, overrides := *Default(), map[string]string{DeliveryDelay: "5000"}
	b.TopicDefaults.RetentionMs = 1000
	if topic, err := EffectiveTopic(overrides, &b); err != nil || topic.RetentionMs != 6000 {
		t.Errorf("%+v, %v", topic, err)
	}
	for _, d := range DescribeTopic(overrides, &b) { // a link copies it
		if d.Name == "retention.ms" && *d.Value != "6000" {
			t.Errorf("retention.ms is described as %s", *d.Value)
		}
	}
	if ValidateTopic(overrides, &b) == nil {
		t.Error("a new topic is accepted with that retention")
	}
}
