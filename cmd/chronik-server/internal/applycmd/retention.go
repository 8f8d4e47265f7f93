package applycmd

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/config"
)

// topicDefaults returns what a topic inherits from a node's configs after a change of the cluster's, as far as that is
// known. It is not where a cluster-wide config is removed, which hides the node's own.
func topicDefaults(node []admin.Config, x admin.ConfigChange) map[string]string {
	out := map[string]string{config.TableRetention: "-1", config.TableSnapshots: "21600000", config.TableEnable: "false",
		config.DeliveryDelay: "0"}
	if len(node) == 0 {
		return out
	}
	set := valuesOf(slices.DeleteFunc(slices.Clone(node), func(c admin.Config) bool { return config.TopicDefault(c.Name) == "" }))
	maps.Copy(set, x.Set)
	broker, _ := config.EffectiveBroker(&config.Settings{Kafka: set}, nil, nil) // it skips what only Kafka accepts
	for _, d := range config.DescribeTopic(nil, broker) {
		out[d.Name] = *d.Value
	}
	for _, name := range x.Delete {
		delete(out, config.TopicDefault(name))
	}
	return out
}

func nodeConfigs(r *command.Run, id int32) ([]admin.Config, error) {
	return command.Query(r, func(ctx context.Context) ([]admin.Config, error) { return r.Client.NodeConfigs(ctx, id) })
}

// ownDefaults returns the cluster-wide configs that stand for the topic defaults in one node's own settings, such as its
// server.properties.
func ownDefaults(node []admin.Config) map[string]string {
	own := slices.DeleteFunc(slices.Clone(node), func(c admin.Config) bool { return c.Source != "static" && c.Source != "node" })
	inherited, out := topicDefaults(own, admin.ConfigChange{}), map[string]string{}
	for _, d := range config.DescribeTopic(nil, config.Default()) {
		if inherited[d.Name] == *d.Value {
			delete(inherited, d.Name)
		}
	}
	for _, name := range config.BrokerConfigNames() {
		if text, differs := inherited[config.TopicDefault(name)]; differs && checkConfig(name, text, false) == nil {
			out[name] = text
		}
	}
	return out
}

// commonDefaults returns the ownDefaults on which all running nodes are known to agree.
func commonDefaults(r *command.Run, node []admin.Config) map[string]string {
	common := ownDefaults(node)
	if len(common) == 0 {
		return nil
	}
	ids, err := command.Query(r, r.Client.NodeIDs)
	if err != nil {
		return nil
	}
	for _, id := range ids {
		other, _ := nodeConfigs(r, id) // one that cannot be read agrees on nothing
		own := ownDefaults(other)
		maps.DeleteFunc(common, func(name, text string) bool { return own[name] != text })
	}
	return common
}

// retentions are the configs that delete more if they are lower, with what they delete.
var retentions = map[string]string{
	"retention.ms":          "older records",
	"retention.bytes":       "the oldest records",
	"delete.retention.ms":   "older tombstones",
	"min.compaction.lag.ms": "replaced records",
	config.TableRetention:   "older rows of the Iceberg table",
	config.TableSnapshots:   "older snapshots of the Iceberg table",
	"backup.retention.ms":   "older restore points",
}

// loss returns what a change of a topic's or broker's config deletes, or "". An empty old value is unknown or unlimited.
func loss(name, old, next string, nextKnown bool) string {
	if topicConfig := config.TopicDefault(name); topicConfig != "" {
		name = topicConfig
	}
	old, next = canonical(old), canonical(next)
	gains := func(policy string) bool {
		return !strings.Contains(old, policy) && (!nextKnown || strings.Contains(next, policy))
	}
	what, retains := retentions[name]
	switch {
	case retains && !nextKnown:
		return "possibly shorter retention, since the default is not known; " + what + " may be deleted"
	case retains && amount(next) < amount(old):
		return "shorter retention; " + what + " will be deleted"
	case name == "cleanup.policy" && !nextKnown && (gains("compact") || gains("delete")):
		return "the default is not known; compaction or retention may begin to delete records"
	case name == "cleanup.policy" && gains("compact") && gains("delete"):
		return "turns compaction and retention on; replaced and older records will be deleted"
	case name == "cleanup.policy" && gains("compact"):
		return "turns compaction on; all but the latest record of each key will be deleted"
	case name == "cleanup.policy" && gains("delete"):
		return "turns retention on; older records will be deleted, even the latest of a key"
	case name == "remote.storage.enable" && old == "true" && next != "true":
		return "turns tiering off; records that only the object store has will be deleted"
	case name == config.TableEnable && old == "true" && next != "true":
		return "freezes the Iceberg table; records may be deleted before it has them"
	case name == config.DeliveryDelay && old != "" && amount(next) < amount(old):
		return "shorter delay; waiting records will be delivered earlier"
	case name == config.DeletionProtection && old == "true" && next != "true":
		return "the topic and its records can then be deleted"
	}
	return ""
}

// amount reads a limit, in which a negative number means none.
func amount(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return math.MaxInt64
	}
	return n
}
