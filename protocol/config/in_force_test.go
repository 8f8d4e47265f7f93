package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// describedAs returns a broker config's value and source, and those of its synonyms.
func describedAs(b *Broker, name string) string {
	all := DescribeBroker(b)
	d := all[slices.IndexFunc(all, func(d Described) bool { return d.Name == name })]
	var words []string
	for _, s := range slices.Insert(d.Synonyms, 0, Synonym{Value: d.Value, Source: d.Source}) {
		text := "null"
		if s.Value != nil {
			text = *s.Value
		}
		words = append(words, fmt.Sprintf("%s/%d", text, s.Source))
	}
	return strings.Join(words, " ")
}

func TestBrokerDescribesTheValueInForce(t *testing.T) {
	for _, c := range []struct{ files, name, want string }{
		{"log.retention.hours=24|log.retention.hours=-1", "log.retention.hours", "-1/4 -1/4 24/4 168/5"},
		{"log.retention.hours=24|log.retention.hours=-1", "log.retention.minutes", "-1/4 -1/4"},
		{"log.retention.hours=24|log.retention.hours=-1", "log.retention.ms", "-1/4 -1/4"},
		{"log.retention.hours=1|log.retention.minutes=61", "log.retention.hours", "2/4 2/4 1/4 168/5"},
		{"log.retention.hours=1|log.retention.minutes=61", "log.retention.minutes", "61/4 61/4"},
		{"log.retention.hours=1|log.retention.minutes=61", "log.retention.ms", "3660000/4 3660000/4"},
		{"|log.retention.ms=9223372036854775807", "log.retention.hours", "2147483647/4 2147483647/4 168/5"},
		{"log.retention.bytes=5|", "log.retention.bytes", "-1/4 -1/4 5/4 -1/5"},
		{"log.roll.hours=1|log.roll.hours=2", "log.roll.ms", "7200000/4 7200000/4"},
		{"log.retention.hours=-1|log.retention.hours=24", "log.retention.hours", "-1/4 -1/4 168/5"},
		{"log.retention.hours=-1|log.retention.hours=24", "log.retention.ms", "null/5"},
		{"message.max.bytes=5|message.max.bytes=6", "message.max.bytes", "5/4 5/4 1048588/5"},
	} {
		members, settings := membersOf(c.files)
		b, _ := AgreedBroker(settings[0], nil, nil, Agree(members, nil).Overrides(0))
		if got := describedAs(b, c.name); got != c.want {
			t.Errorf("%s: %s is %s, expected %s", c.files, c.name, got, c.want)
		}
	}
}

func TestOverriddenDynamicConfigKeepsItsSource(t *testing.T) {
	const name = "log.retention.ms"
	b, _ := AgreedBroker(nil, nil, map[string]string{name: "5"}, map[string]string{name: "-1"})
	if got := describedAs(b, name); got != "-1/2 -1/4 5/2 168/5" || b.Record().TopicDefaults["retention.ms"] != "-1" {
		t.Errorf("described %s; recorded %v", got, b.Record().TopicDefaults)
	}
}

func TestSecuredBrokerDescribesItsState(t *testing.T) {
	for closed, protocol := range map[bool]string{false: "PLAINTEXT", true: "SASL_SSL"} {
		b, _ := EffectiveBroker(&Settings{BindAddr: "a", KafkaPort: 1, AdvertisedHost: "b", AdvertisedPort: 2}, nil, nil)
		b.Access.Policy.SuperUsers = []string{"User:admin"}
		b.ShowSecured(closed)
		for name, want := range map[string]string{keyListeners: protocol + "://a:1", keyAdvertised: protocol + "://b:2",
			"authorizer.class.name": StandardAuthorizer, "super.users": "User:admin", "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512"} {
			if got := describedAs(b, name); !strings.HasPrefix(got, want+"/4") {
				t.Errorf("closed %v: %s is %s", closed, name, got)
			}
		}
		if got := describedAs(b, keyProtocols); closed && !strings.HasPrefix(got, "SASL_SSL:SASL_SSL/4") {
			t.Errorf("the protocols are %s", got)
		}
	}
}

func TestProvidedValuesStayHiddenWhenSecured(t *testing.T) {
	const agreed = "log.retention.bytes"
	s := &Settings{Provided: []string{"super.users", keyListeners, agreed},
		Kafka: map[string]string{"super.users": "User:hush", keyListeners: "PLAINTEXT://hush:1", agreed: "5"}}
	b, _ := AgreedBroker(s, nil, nil, map[string]string{agreed: "-1"})
	b.Access.Policy.SuperUsers = []string{"User:hush", "User:admin"}
	b.ShowSecured(true)
	for name, want := range map[string]string{"super.users": "null/4", keyListeners: "null/4", agreed: "-1/4 -1/4 null/4"} {
		if got := describedAs(b, name); !strings.HasPrefix(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s is %s", name, got)
		}
	}
}
