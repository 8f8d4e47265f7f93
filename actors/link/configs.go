package link

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// retentionConfigs are always set on a mirror, so that no default of this cluster deletes what the source keeps.
var retentionConfigs = []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms"}

// watchedConfigs control which records a mirror deletes or delays, now or after a failover. Every discovery round compares
// them for all topics.
var watchedConfigs = append([]string{"min.compaction.lag.ms", config.DeliveryDelay}, retentionConfigs...)

// initialConfigs and tieringConfigs are copied when a mirror is created, and then belong to this cluster.
var (
	initialConfigs = []string{"segment.bytes", "segment.ms", "segment.jitter.ms", config.DeletionProtection}
	tieringConfigs = []string{"remote.storage.enable", "local.retention.ms", "local.retention.bytes"}
)

// timestampDifference is how Kafka before 3.6 bounds timestamps in both directions.
const timestampDifference = "message.timestamp.difference.max.ms"

// configMapper turns the effective configs of a source's topics into those of their mirrors.
type configMapper struct {
	broker   *config.Broker
	defaults map[string]string
	schemas  bool // the link copies schemas, so schema validation can work here
}

func newConfigMapper(b *config.Broker, l *cluster.ClusterLink) *configMapper {
	m := &configMapper{broker: b, defaults: map[string]string{}, schemas: l.Chronik || l.Registry != nil}
	for _, d := range config.DescribeTopic(nil, b) {
		if d.Value != nil {
			m.defaults[d.Name] = *d.Value
		}
	}
	return m
}

// translate returns the configs to set on a mirror, and the source's settings that cannot be copied, as name=value.
func (m *configMapper) translate(entries []kmsg.DescribeConfigsResponseResourceConfig,
) (configs map[string]string, omitted []string, err error) {
	values, explicit := map[string]string{}, map[string]bool{}
	for _, e := range entries {
		if e.Value != nil {
			values[e.Name], explicit[e.Name] = *e.Value, e.Source == kmsg.ConfigSourceDynamicTopicConfig
		}
	}
	if limit, ok := values[timestampDifference]; ok && values["message.timestamp.after.max.ms"] == "" {
		values["message.timestamp.after.max.ms"], values["message.timestamp.before.max.ms"] = limit, limit
		delete(values, timestampDifference)
	}
	if config.DelayOf(values) > 0 && !explicit["message.timestamp.type"] { // the delay implies its value
		delete(values, "message.timestamp.type")
	}
	configs = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values[name]
		own, known := m.defaults[name]
		differs := known && own != value && cluster.FollowsSource(name)
		switch {
		case !explicit[name] && !differs && !slices.Contains(retentionConfigs, name):
		case m.copies(name, value):
			configs[name] = value
		default:
			omitted = append(omitted, fmt.Sprintf("%.100s=%.100s", name, value))
		}
	}
	for _, name := range retentionConfigs {
		if _, ok := configs[name]; !ok {
			return nil, nil, fmt.Errorf("the source's %s=%.100q is not supported; change it there", name, values[name])
		}
	}
	return configs, omitted, nil
}

func (m *configMapper) copies(name, value string) bool {
	if _, err := config.EffectiveTopic(map[string]string{name: value}, m.broker); err != nil {
		return false
	}
	switch {
	case slices.Contains(tieringConfigs, name):
		return m.broker.Tiering.Store
	case strings.Contains(name, "schema.validation"):
		return m.schemas
	}
	return cluster.FollowsSource(name) || slices.Contains(initialConfigs, name)
}

// differs reports whether a mirror has another effective value for one of the source's watchedConfigs.
func (m *configMapper) differs(t *cluster.Topic, entries []kmsg.DescribeConfigsResponseResourceConfig) bool {
	return slices.ContainsFunc(entries, func(e kmsg.DescribeConfigsResponseResourceConfig) bool {
		return e.Value != nil && slices.Contains(watchedConfigs, e.Name) &&
			*e.Value != cmp.Or(t.Configs[e.Name], m.defaults[e.Name])
	})
}
