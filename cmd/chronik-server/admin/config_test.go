//go:build e2e

package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestReloadIsNotAwaited(t *testing.T) {
	for name, want := range map[string]bool{
		"listener.name.a.ssl.keystore.location": true, "listener.name.ssl.max.connections": false} {
		if got := visible(ConfigChange{Set: map[string]string{name: "1"}}, nil, "node"); got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestOverriddenChangeIsVisible(t *testing.T) {
	const name = "log.retention.bytes"
	x := &kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: new("-1"),
		ConfigSynonyms: []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
			{Name: name, Value: new("-1"), Source: kmsg.ConfigSourceStaticBrokerConfig},
			{Name: name, Value: new("5"), Source: kmsg.ConfigSourceDynamicBrokerConfig}}}
	configs := []Config{{Name: name, Value: x.Value, Source: "node", Overridden: overridden(x)}}
	for value, want := range map[string]bool{"5": true, "-1": false} {
		if got := visible(ConfigChange{Set: map[string]string{name: value}}, configs, "node"); got != want {
			t.Errorf("%s: %v", value, got)
		}
	}
}
