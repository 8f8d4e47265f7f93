package config

import (
	"slices"
	"testing"
)

// TestEveryTopicConfigIsAccepted checks that no topic config of Kafka stops MirrorMaker.
func TestEveryTopicConfigIsAccepted(t *testing.T) {
	for _, r := range slices.Concat(topicRows, retiredTopicRows) {
		if r.honoured() {
			continue
		}
		text := map[Type]string{TypeBoolean: "true", TypeInt: "1000", TypeLong: "1000", TypeString: "2.8"}[r.typ]
		configs, err := AlterTopic(nil, r.name, OpSet, text, Default())
		if err == nil {
			err = ValidateTopic(configs, Default())
		}
		if err != nil {
			t.Error(err)
		}
		if !slices.ContainsFunc(DescribeTopic(configs, Default()), func(d Described) bool {
			return d.Name == r.name && *d.Value == text && d.Source == SourceDynamicTopic
		}) {
			t.Errorf("%s is not described", r.name)
		}
		if got := IgnoredTopicConfigs(configs); len(got) != 1 || got[0].Why == "" {
			t.Errorf("%s: %v", r.name, got)
		}
	}
}

func TestConfigsWithoutEffectAreDescribed(t *testing.T) {
	dynamic := map[string]string{"num.io.threads": "16", "log.preallocate": "true"}
	if err := ValidateBroker(dynamic, true, Default()); err != nil || len(IgnoredBrokerConfigs(dynamic)) != 2 {
		t.Errorf("%v, %v", err, IgnoredBrokerConfigs(dynamic))
	}
	_, b := mustLoad(t, given(Standalone, "", "", "num.network.threads=7"))
	if !slices.ContainsFunc(DescribeBroker(b), func(d Described) bool {
		return d.Name == "num.network.threads" && *d.Value == "7" && d.Source == SourceStaticBroker
	}) {
		t.Error("num.network.threads is not described")
	}
}

func TestNoSecuritySettingIsIgnored(t *testing.T) {
	for _, r := range noEffectRows(noEffect) {
		if looksLikeSecurity(r.name) {
			t.Errorf("%s has no effect", r.name)
		}
	}
	for name := range refusedBroker {
		if _, err := Load(given(Standalone, "", "", name+"=1")); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestPasswordsAreNotDescribed(t *testing.T) {
	b := Default()
	b.from.static = map[string]string{}
	for _, r := range brokerRows {
		b.from.static[r.name] = "1"
	}
	for _, d := range slices.Concat(DescribeBroker(b), DescribeClusterDefault(b.from.static)) {
		shown := d.Value != nil || slices.ContainsFunc(d.Synonyms, func(s Synonym) bool { return s.Value != nil })
		if shown == (d.Type == TypePassword) {
			t.Errorf("%s of type %s: shown: %t", d.Name, d.Type, shown)
		}
	}
}
