package config

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Operations of IncrementalAlterConfigs, as Kafka numbers them (KIP-339).
const (
	OpSet      int8 = 0
	OpDelete   int8 = 1
	OpAppend   int8 = 2
	OpSubtract int8 = 3
)

// AlterTopic returns a copy of a topic's own configs with one incremental operation applied. It does not
// handle OpDelete, which callers do themselves, since it is allowed for any name. OpAppend and OpSubtract
// change the effective list, for which b has the default. The result still has to pass ValidateTopic.
func AlterTopic(overrides map[string]string, name string, op int8, text string, b *Broker) (map[string]string, error) {
	r := findTopic(name)
	if r == nil {
		return nil, refuse(name, "Unknown topic config name: %s", name)
	}
	current, ok := overrides[name]
	if !ok {
		current = b.from.topicDefault(r)
	}
	return alter(overrides, r, current, op, text)
}

// AlterBroker is like AlterTopic, for dynamic broker configs. The result still has to pass
// ValidateBroker.
func AlterBroker(configs map[string]string, name string, op int8, text string) (map[string]string, error) {
	r := findBroker(name)
	if r == nil {
		return nil, refuse(name, "Unknown broker config name: %s%s", name, didYouMean(name, BrokerConfigNames()))
	}
	current, ok := configs[name]
	if !ok {
		current = r.def
	}
	return alter(configs, r, current, op, text)
}

func alter(configs map[string]string, r *row, current string, op int8, text string) (map[string]string, error) {
	out := make(map[string]string, len(configs)+1)
	maps.Copy(out, configs)
	switch op {
	case OpSet:
		out[r.name] = text
		return out, nil
	case OpAppend, OpSubtract:
	default:
		return nil, refuse(r.name, "Unknown operation %d on configuration %s", op, r.name)
	}
	if r.typ != TypeList {
		verb := map[int8]string{OpAppend: "append", OpSubtract: "subtract"}[op]
		return nil, refuse(r.name, "Can't %s to key %s because its type is not LIST.", verb, r.name)
	}
	list := Elements(current)
	change := Elements(text)
	if op == OpAppend {
		list = append(list, change...)
	}
	drop := map[string]bool{} // elements to remove, and those already seen: a list has no duplicates
	if op == OpSubtract {
		for _, e := range change {
			drop[e] = true
		}
	}
	list = slices.DeleteFunc(list, func(e string) bool {
		gone := drop[e]
		drop[e] = true
		return gone
	})
	out[r.name] = strings.Join(list, ",")
	return out, nil
}

// maxValue is the largest size of a config's value, in bytes.
const maxValue = 32767

func sized(configs map[string]string) error {
	for _, name := range sortedKeys(configs) {
		if len(configs[name]) > maxValue {
			return refuse(name, "The configuration value cannot be added because it exceeds the maximum value size of %d bytes.", maxValue)
		}
	}
	return nil
}

// Elements splits a list at its commas, and trims the elements.
func Elements(text string) []string {
	if strings.TrimSpace(text) == "" {
		return nil
	}
	parts := strings.Split(text, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

// OffsetsTopicConfigs returns the configs that __consumer_offsets is created with.
func OffsetsTopicConfigs(b *Broker) map[string]string {
	return map[string]string{
		"cleanup.policy":   "compact",
		"compression.type": "producer",
		"segment.bytes":    strconv.FormatInt(max(b.OffsetsSegmentBytes, 1<<20), 10),
	}
}

// InternalTopic returns the configs that apply to an internal topic. The topic is compacted unless its
// stored configs say otherwise. Versions without compaction created internal topics with
// cleanup.policy=delete and unlimited retention; these topics are compacted now, too.
func InternalTopic(stored map[string]string) map[string]string {
	if p, said := stored["cleanup.policy"]; said && (p != "delete" || stored["retention.ms"] != "-1" || stored["retention.bytes"] != "-1") {
		return stored
	}
	out := map[string]string{}
	maps.Copy(out, stored)
	out["cleanup.policy"] = "compact"
	return out
}

// TransactionTopicConfigs returns the configs that __transaction_state is created with. The topic can be
// compacted, since only the newest record of a transactional id counts.
func TransactionTopicConfigs(b *Broker) map[string]string {
	return map[string]string{
		"cleanup.policy":   "compact",
		"compression.type": "uncompressed",
		"segment.bytes":    strconv.FormatInt(max(b.Transactions.SegmentBytes, 1<<20), 10),
	}
}
