package cluster

import (
	"cmp"
	"fmt"
	"strings"

	"chronik/protocol/config"
)

// TableName returns the name of the topic's table in catalogs.
func (t *Topic) TableName() string { return cmp.Or(configuredName(t.Configs), t.Name) }

func configuredName(configs map[string]string) string {
	if configs[config.TableName] == "" { // saves parsing
		return ""
	}
	return config.TableOf(configs).Name
}

// hasTable reports whether a topic has a table, or is about to get one. t may be nil.
func (im *Image) hasTable(t *Topic) bool {
	if t == nil {
		return false
	}
	table := im.Tables[t.StoredAs()]
	return (table != nil && (table.Version > 0 || table.Seed != nil)) || im.FillsTable(t)
}

// TopicsByTableName returns the topics that have tables. If two have one name, the topic that has configured it wins.
func (im *Image) TopicsByTableName() map[string]*Topic {
	topics := make(map[string]*Topic, len(im.Tables))
	for id := range im.Tables {
		t := im.Stored(id)
		if im.hasTable(t) && (topics[t.TableName()] == nil || t.TableName() != t.Name) {
			topics[t.TableName()] = t
		}
	}
	return topics
}

// CheckTableName refuses the configs of a new or existing topic if they give its table a name that is taken. A
// configured name must also differ from those of topics without tables, and by more than case, which engines ignore.
// seed is nil unless the topic is restored with a table.
func (im *Image) CheckTableName(topic string, configs map[string]string, seed *TableSeed) error {
	old, configured := im.Topics[topic], configuredName(configs)
	name, enabled := cmp.Or(configured, topic), config.TableOf(configs).Enabled
	switch {
	case configured == "" && !enabled && !im.hasTable(old):
		return nil
	case old != nil && configuredName(old.Configs) == configured && (configured != "" || im.hasTable(old)):
		return nil // it has the name already
	}
	for _, other := range im.Topics {
		eitherConfigured := configured != "" || configuredName(other.Configs) != ""
		if other != old && eitherConfigured && strings.EqualFold(other.TableName(), name) {
			// The caller may have no right to see that topic.
			return fmt.Errorf("the table name %q belongs to another topic; set %s to an unused name", name, config.TableName)
		}
	}
	renamed := configured != "" && (old == nil || old.TableName() != name)
	if im.reserved(name, topic, renamed, seed) {
		return fmt.Errorf("the table of a deleted topic has the name %q; attach or drop that table, or set %s to an unused name",
			name, config.TableName)
	}
	return nil
}

// reserved reports whether tables of deleted topics use a name, and none of them is a predecessor of this topic's table.
// Otherwise the right to alter any topic would suffice to replace such a table in catalogs. As among topics, two names
// conflict only if one of them is configured.
func (im *Image) reserved(name, topic string, renamed bool, seed *TableSeed) (taken bool) {
	for id, t := range im.Tables {
		if t.Version == 0 || im.Stored(id) != nil {
			continue
		}
		configured := im.TableConfig(id).Name
		if !strings.EqualFold(cmp.Or(configured, t.Name), name) {
			continue
		}
		if t.Name == topic || (seed != nil && im.KeptTable(seed) == t) {
			return false
		}
		taken = taken || renamed || configured != ""
	}
	return taken
}
