package config

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Need is the feature level that a dynamic config requires.
type Need struct {
	Level   int16
	Feature string // the config's name, or a description of its value
}

// Needs returns the feature levels that the dynamic configs of a resource require: the highest first, and then by
// name. It skips the names that validation refuses.
func Needs(resource kmsg.ConfigResourceType, configs map[string]string) (needs []Need) {
	for _, name := range sortedKeys(configs) {
		r := findDynamic(resource, name)
		if r == nil {
			continue
		}
		needs = append(needs, Need{r.level, name})
		if r.valueNeed != nil {
			needs = append(needs, r.valueNeed(name, configs[name]))
		}
	}
	slices.SortStableFunc(needs, func(a, b Need) int { return cmp.Compare(b.Level, a.Level) })
	return needs
}

// findDynamic returns the row of a config that can be stored in the metadata, or nil.
func findDynamic(resource kmsg.ConfigResourceType, name string) *row {
	switch resource {
	case kmsg.ConfigResourceTypeTopic:
		return findTopic(name)
	case kmsg.ConfigResourceTypeClientMetrics:
		return find(clientMetricRows, name)
	case kmsg.ConfigResourceTypeGroupConfig:
		if r := findGroup(name); r != nil {
			return &r.row
		}
	case kmsg.ConfigResourceTypeBroker:
		if r := findBroker(name); r != nil && r.update != readOnly {
			return r
		}
	}
	return nil
}
