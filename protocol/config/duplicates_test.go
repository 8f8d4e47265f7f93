package config

import (
	"slices"
	"strings"
	"testing"
)

func TestNoDuplicates(t *testing.T) {
	broker := slices.Concat(names(brokerRows), retiredBrokerConfigs)
	for _, g := range refused {
		broker = append(broker, strings.Fields(g.names)...)
	}
	var variables, aliases, groups []string
	for _, o := range Options {
		variables, aliases = append(variables, o.Env), append(aliases, o.Keys...)
	}
	for _, r := range groupRows {
		groups = append(groups, r.name)
	}
	for what, all := range map[string][]string{
		"broker config or flag": slices.Concat(broker, OptionNames()), // both are keys of the config file
		"variable":              variables,
		"Kafka name of a flag":  aliases,
		"topic config":          names(slices.Concat(topicRows, ownTopicRows, retiredTopicRows)),
		"group config":          groups,
		"client metrics config": names(clientMetricRows),
	} {
		seen := map[string]bool{}
		for _, name := range all {
			if seen[name] {
				t.Errorf("%s %q is declared twice", what, name)
			}
			seen[name] = true
		}
	}
}
