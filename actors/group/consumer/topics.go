package consumer

import (
	"encoding/binary"
	"hash/fnv"

	"chronik/protocol"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// Topics gives access to the cluster's topics as of one version of the metadata.
type Topics interface {
	// Topic finds a topic by name.
	Topic(name string) (id kafka.TopicID, partitions int, ok bool)
	// Name finds a topic by id.
	Name(id kafka.TopicID) (name string, partitions int, ok bool)
	// StoredAs returns an id that no later topic has, unlike that of a mirror; see cluster.Topic.StoredAs. For an
	// ordinary or unknown topic it is the id itself.
	StoredAs(id kafka.TopicID) kafka.TopicID
	// Mark returns the present position in the order in which topics are created.
	Mark() int64
	// NamesSince lists at least the topics that were created after a mark, in no particular order; for 0, all.
	NamesSince(mark int64) []string
	// Version rises with every change of the metadata.
	Version() int64
}

// HashOf returns a hash that changes if topics change in a way that matters to a group: if they are
// created, deleted, created again or get more partitions. It is 0 if none of them exists.
func HashOf(names []string, topics Topics) int64 {
	h := fnv.New64a()
	found := false
	for _, name := range names {
		id, partitions, ok := topics.Topic(name)
		if !ok {
			continue
		}
		found = true
		_, _ = h.Write(id[:])
		_, _ = h.Write(binary.BigEndian.AppendUint32([]byte(name), uint32(partitions)))
	}
	if !found {
		return 0
	}
	return int64(h.Sum64())
}

// resolve returns the topics that match a regular expression, given those that matched at a mark of the topics.
// Only newer names are matched. Kafka uses RE2/J, which has the syntax of package regexp.
func resolve(pattern string, matched []string, mark int64, topics Topics, at int64) (*Pattern, error) {
	p := &Pattern{Version: topics.Version(), At: at, Topics: make([]string, 0, len(matched))}
	for _, name := range matched {
		if _, _, exists := topics.Topic(name); exists && mark > 0 {
			p.Topics = append(p.Topics, name)
		}
	}
	names := topics.NamesSince(mark)
	if len(names) == 0 && mark > 0 {
		return p, nil
	}
	re, err := protocol.Pattern(pattern)
	if err != nil {
		return nil, Refuse(kerror.InvalidRegularExpression,
			"SubscribedTopicRegex %q is not a valid regular expression: %v.", pattern, err)
	}
	for _, name := range names {
		if re.MatchString(name) {
			p.Topics = append(p.Topics, name)
		}
	}
	p.Topics = sortedNames(p.Topics)
	return p, nil
}
