package config

import "slices"

// AllNames returns the names of all configs, and each also as that of one listener.
func AllNames() []string {
	all := names(slices.Concat(topicRows, ownTopicRows, retiredTopicRows, brokerRows, clientMetricRows))
	for _, r := range groupRows {
		all = append(all, r.name)
	}
	for _, r := range brokerRows {
		all = append(all, listenerPrefix+"x."+r.name)
	}
	return all
}
