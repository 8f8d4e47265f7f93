//go:build e2e

package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFallbackValues(t *testing.T) {
	const name = "log.retention.ms"
	described := []Config{{Name: name, synonyms: []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
		{Name: name, Value: new("9"), Source: kmsg.ConfigSourceDynamicBrokerConfig},
		{Name: name, Value: new("5"), Source: kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		{Name: "log.retention.hours", Value: new("1"), Source: kmsg.ConfigSourceStaticBrokerConfig},
	}}}
	remove, set := ConfigChange{Delete: []string{name}}, ConfigChange{Set: map[string]string{name: "1"}}
	for want, c := range map[string]struct{ cluster, node ConfigChange }{
		"9": {cluster: remove}, "5": {node: remove}, "3600000": {remove, remove}, "": {set, remove},
	} {
		if got := fallbackValues(described, c.cluster, c.node)["retention.ms"]; got != want {
			t.Errorf("%+v: got %q, want %q", c, got, want)
		}
	}
}
