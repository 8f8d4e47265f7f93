package group

import (
	"slices"

	"chronik/actors/group/consumer"
	"chronik/protocol/acl"
)

// visibleTopics hides the topics that a client may not describe from regex subscriptions. As in Apache Kafka, the member
// whose request resolves an expression decides for the whole group.
type visibleTopics struct {
	consumer.Topics
	call *call
}

// Mark returns 0, so that all topic names are matched again after every metadata change: the ACLs may have changed.
func (v visibleTopics) Mark() int64 { return 0 }

func (v visibleTopics) NamesSince(mark int64) []string {
	return slices.DeleteFunc(v.Topics.NamesSince(mark), func(name string) bool {
		return !v.call.MayUseTopic(acl.Describe, name)
	})
}

// asClientOf makes a decision resolve regular expressions with the permissions of a call's client.
func (g *consumerGroup) asClientOf(c *call, d *consumer.Draft) {
	if c.MayUseTopic != nil {
		d.UseTopics(visibleTopics{g.limits().topics, c})
	}
}

// mayCreate reports whether an internal topic of a streams group may be created: the client of the last heartbeat
// must be allowed to. If it is not, the members are told.
func (g *streamsGroup) mayCreate(topic string) bool {
	may := g.last.mayUseTopic
	if !g.last.heard {
		return false
	}
	if may != nil && !may(acl.Create, topic) {
		g.topicRefused(topic, "not authorized to create it")
		return false
	}
	return true
}
