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

func TestNoSecuritySettingIsIgnored(t *testing.T) {
	for _, r := range noEffectRows(noEffect) {
		if LooksLikeSecurity(r.name) {
			t.Errorf("%s has no effect", r.name)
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
