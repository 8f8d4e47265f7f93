package cluster

import (
	"slices"
	"strings"
)

// repartitionSuffixes end the names of Kafka Streams' repartition topics. The last two are of foreign-key joins.
var repartitionSuffixes = []string{"-repartition", "-subscription-registration-topic", "-subscription-response-topic"}

// Purged reports whether a topic loses records only to its Streams application, which deletes those that it has consumed.
// A mirror may skip them. cleaned is true if the topic is compacted, or has a finite retention.
func Purged(topic string, cleaned bool) bool {
	return !cleaned && slices.ContainsFunc(repartitionSuffixes, func(suffix string) bool { return strings.HasSuffix(topic, suffix) })
}
