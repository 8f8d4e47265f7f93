package config

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Loss warns that a change of one config deletes data, or ends a protection of it.
type Loss struct {
	Config string `json:"config"`
	// From and To are the values in force before and after the change, or UnknownValue.
	From   string `json:"from"`
	To     string `json:"to"`
	Effect string `json:"effect"`
}

// UnknownValue stands for a value that could not be read.
const UnknownValue = "unknown"

// String formats the warning with units, so that a value given in the wrong unit stands out.
func (l Loss) String() string {
	show := func(text string) string {
		m, measured := measureOf(l.Config)
		n, err := strconv.ParseInt(text, 10, 64)
		switch {
		case !measured || err != nil:
			return cmp.Or(text, `""`)
		case n < 0:
			return "unlimited"
		}
		return cmp.Or(Readable(l.Config, text), text+" "+m.step.name)
	}
	return fmt.Sprintf("%s: %s (%s -> %s)", l.Config, l.Effect, show(l.From), show(l.To))
}

// ByRetention reports whether the change can make retention delete more records.
func (l Loss) ByRetention() bool {
	gained := l.Config == "cleanup.policy" && !strings.Contains(l.From, "delete")
	return gained || slices.Contains(segmentLimits, l.Config) ||
		slices.Contains([]string{"retention.ms", "retention.bytes", TableEnable, DeliveryDelay}, l.Config)
}

// ByCompaction reports whether the change can make compaction delete more records.
func (l Loss) ByCompaction() bool {
	gained := l.Config == "cleanup.policy" && !strings.Contains(l.From, "compact")
	return gained || l.Hastens() || l.Config == "delete.retention.ms" || l.Config == "min.compaction.lag.ms"
}

// Hastens reports whether the change only speeds up deletions that the topic's policy and retention already allow.
func (l Loss) Hastens() bool {
	return slices.Contains(hastening, cmp.Or(TopicDefault(l.Config), l.Config))
}

// Raises reports whether the limit becomes higher. That is a loss only for the retention of a delayed topic.
func (l Loss) Raises() bool {
	return l.From != UnknownValue && l.To != UnknownValue && parseLimit(l.To) > parseLimit(l.From)
}

// ByUntiering reports whether the change turns tiering off.
func (l Loss) ByUntiering() bool { return l.Config == "remote.storage.enable" }

const backupRetention = "backup.retention.ms"

// retentions maps each config that deletes more when lowered to a description of the deleted data.
var retentions = map[string]string{
	"retention.ms":          "older records",
	"retention.bytes":       "the oldest records",
	"delete.retention.ms":   "older tombstones",
	"min.compaction.lag.ms": "replaced records",
	TableRetention:          "older rows of the Iceberg table",
	TableSnapshots:          "older snapshots of the Iceberg table",
	backupRetention:         "older restore points",
	OffsetsRetention:        "older offsets that no member reads",
	OffsetsEviction:         "if memory runs short, idle groups and their offsets",
	IDExpiration:            "older transactional ids, which a stopped job may need to recover,",
	IDEviction:              "if memory runs short, unused transactional ids",
}

// A lower value of these configs makes compaction run sooner. The segmentLimits do that for retention too.
var (
	segmentLimits = []string{"segment.bytes", "segment.ms"}
	hastening     = slices.Concat(segmentLimits, []string{"max.compaction.lag.ms", "min.cleanable.dirty.ratio"})
)

// deletionConfigs lists all configs that affect which data is deleted.
var deletionConfigs = slices.Concat(sortedKeys(retentions), hastening, []string{"cleanup.policy", "remote.storage.enable",
	"remote.log.delete.on.disable", TableEnable, DeliveryDelay, DeletionProtection})

// AffectsDeletion reports whether a topic or broker config affects which data is deleted.
func AffectsDeletion(name string) bool {
	return slices.Contains(deletionConfigs, cmp.Or(TopicDefault(name), name))
}

// DeletionValues holds the values of the configs that decide what is deleted. A broker config that is a default for
// topics has the name and unit of the topic config. A missing value is unknown.
type DeletionValues map[string]string

// DeletionDefaults returns the values for a topic without overrides. If b is nil, the result contains only the configs
// that have no broker-level default.
func DeletionDefaults(b *Broker) DeletionValues {
	out := DeletionValues{}
	for _, name := range deletionConfigs {
		switch r := findTopic(name); {
		case r != nil && len(synonymsOf(name)) == 0:
			out[name] = r.def
		case b == nil:
		case r != nil:
			out[name] = b.from.topicDefault(r)
		default:
			text, _ := b.from.resolve(name)
			out[name] = *text
		}
	}
	return out
}

// With returns the values for a topic with these configs of its own.
func (v DeletionValues) With(overrides map[string]string) DeletionValues { return Merge(v, overrides) }

// ForTopic returns the effective values for a topic with these configs of its own. If it inherits a retention that is no
// longer than its delay, the delay is added.
func (v DeletionValues) ForTopic(overrides map[string]string) DeletionValues {
	out := v.With(overrides)
	retention, retentionErr := strconv.ParseInt(out["retention.ms"], 10, 64)
	delay, delayErr := strconv.ParseInt(CanonicalValue(out[DeliveryDelay]), 10, 64)
	if retentionErr == nil && delayErr == nil {
		t := Topic{RetentionMs: retention, DelayMs: delay}
		t.fitDelay(overrides)
		out["retention.ms"] = strconv.FormatInt(t.RetentionMs, 10)
	}
	return out
}

// Losses returns the warnings for a topic whose values change from v to next.
func (v DeletionValues) Losses(next DeletionValues) []Loss {
	return slices.DeleteFunc(v.possibleLosses(next), func(l Loss) bool { return l.Hastens() && !next.deletesBy(l.Config) })
}

// deletesBy reports whether a topic with these values may delete sooner if one of the hastening configs is lower.
func (v DeletionValues) deletesBy(name string) bool {
	policy, known := v["cleanup.policy"]
	if !known || strings.Contains(policy, "compact") {
		return true
	}
	limited := v["retention.ms"] != "-1" || v["retention.bytes"] != "-1"
	return limited && strings.Contains(policy, "delete") && slices.Contains(segmentLimits, name)
}

// possibleLosses returns a warning for each config whose change could delete data, regardless of the other configs.
func (v DeletionValues) possibleLosses(next DeletionValues) (out []Loss) {
	for _, name := range deletionConfigs {
		old, oldKnown := v[name]
		now, nowKnown := next[name]
		effect := lossOf(name, old, now, nowKnown)
		if effect == "" {
			continue
		}
		l := Loss{Config: name, From: UnknownValue, To: UnknownValue, Effect: effect}
		if oldKnown {
			l.From = CanonicalValue(old)
		}
		if nowKnown {
			l.To = CanonicalValue(now)
		}
		out = append(out, l)
	}
	return out
}

// BrokerLosses returns the warnings for a change of defaults, under the names of the broker configs. They hold for
// topics with any policy.
func (v DeletionValues) BrokerLosses(next DeletionValues) []Loss {
	out := v.possibleLosses(next)
	for i := range out {
		if names := synonymsOf(out[i].Config); len(names) > 0 {
			out[i].Config = names[0]
		}
	}
	return out
}

// lossOf returns what a change of a config deletes, or "". An empty old value is unknown or unlimited.
func lossOf(name, old, next string, nextKnown bool) string {
	old, next = CanonicalValue(old), CanonicalValue(next)
	gains := func(policy string) bool {
		return !strings.Contains(old, policy) && (!nextKnown || strings.Contains(next, policy))
	}
	what, retains := retentions[name]
	switch {
	case retains && !nextKnown:
		return "possibly shorter retention, since the default is not known; " + what + " may be deleted"
	case retains && parseLimit(next) < parseLimit(old):
		return "shorter retention; " + what + " will be deleted"
	case slices.Contains(hastening, name) && !nextKnown:
		return "possibly lower, since the default is not known; retention or compaction may delete records sooner"
	case slices.Contains(segmentLimits, name) && parseLimit(next) < parseLimit(old):
		return "segments close sooner, from the next write on; retention or compaction can then delete their records"
	case slices.Contains(hastening, name) && parseNumber(next) < parseNumber(old):
		return "compaction runs sooner; replaced records will be deleted earlier"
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
	case name == TableEnable && old == "true" && next != "true":
		return "freezes the Iceberg table; records may be deleted before it has them"
	case name == DeliveryDelay && old != "" && parseLimit(next) < parseLimit(old):
		return "shorter delay; waiting records will be delivered earlier"
	case name == DeletionProtection && old == "true" && next != "true":
		return "the topic and its records can then be deleted"
	}
	return ""
}

// parseLimit reads a limit, in which a negative number means none.
func parseLimit(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return math.MaxInt64
	}
	return n
}

// parseNumber reads a ratio or a duration. It returns +Inf for an unknown value.
func parseNumber(text string) float64 {
	x, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return math.Inf(1)
	}
	return x
}

// CanonicalValue normalizes a value for comparison, since a broker may describe it in another spelling than it was set in.
func CanonicalValue(text string) string {
	items := strings.Split(text, ",")
	for i, item := range items {
		item = strings.TrimSpace(item)
		if n, err := strconv.ParseInt(item, 10, 64); err == nil {
			item = strconv.FormatInt(n, 10)
		} else if x, err := strconv.ParseFloat(item, 64); err == nil {
			item = strconv.FormatFloat(x, 'f', -1, 64)
		} else if lower := strings.ToLower(item); lower == "true" || lower == "false" {
			item = lower
		}
		items[i] = item
	}
	return strings.Join(items, ",")
}

// WithDynamic returns the configuration that this node would have with other dynamic and agreed configs.
func (b *Broker) WithDynamic(clusterDefault, own, agreed map[string]string) *Broker {
	next, _ := AgreedBroker(b.settings, clusterDefault, own, agreed) // valid despite an error
	return next
}
