package metric

import "io"

// The bounds on the series of one family on one node.
const (
	MaxTopics     = 2_000  // families with a topic label
	MaxGroups     = 10_000 // families with a group label, with or without a topic label
	MaxPartitions = 20_000 // families with a partition label
)

// OtherTopics is the topic label under which the topics beyond MaxTopics are summed. No topic can have this name.
const OtherTopics = "(other)"

// Omitted writes how many groups or partitions a bound has kept off the page.
func Omitted(w io.Writer, kind string, n int) { Sample(w, n, "chronik_metrics_omitted", "kind", kind) }
