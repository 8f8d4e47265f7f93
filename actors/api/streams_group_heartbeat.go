package api

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/protocol/kerror"
)

// streamsGroupHeartbeat answers StreamsGroupHeartbeat 0-1 (KIP-1071).
func streamsGroupHeartbeat(c *Call) {
	req := c.Request.(*kmsg.StreamsGroupHeartbeatRequest)
	if c.lacks(cluster.StreamsVersion) {
		c.Reply(group.Refuse(req, kerror.UnsupportedVersion))
		return
	}
	refused := func(code kerror.Code, text string) {
		r := group.Refuse(req, code).(*kmsg.StreamsGroupHeartbeatResponse)
		r.ErrorMessage = &text
		c.Reply(r)
	}
	var internal, bad []string
	for _, name := range topologyTopics(req.Topology) {
		switch {
		case cluster.InternalName(name):
			internal = append(internal, name)
		case cluster.CheckTopicName(name) != "":
			bad = append(bad, name)
		}
	}
	switch {
	case len(internal) > 0:
		refused(kerror.StreamsInvalidTopology, fmt.Sprintf("Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.", strings.Join(internal, ",")))
	case len(bad) > 0:
		refused(kerror.StreamsInvalidTopology, fmt.Sprintf("Topic names %s are not valid topic names.", strings.Join(bad, ",")))
	case req.Group == "":
		refused(kerror.InvalidRequest, "GroupId can't be empty.")
	case req.InstanceID != nil && !c.Image().AtLeast(cluster.Level4):
		refused(kerror.InvalidRequest, c.Image().Require(cluster.Level4, "a static member of a streams group").Error())
	default:
		c.pass(req.Group, Patience)
	}
}

// topologyTopics returns the topics that a topology names, each once, in order.
func topologyTopics(t *kmsg.StreamsGroupHeartbeatRequestTopology) (out []string) {
	if t == nil {
		return nil
	}
	seen := map[string]bool{}
	add := func(name string) {
		if !seen[name] {
			seen[name] = true
			out = append(out, name)
		}
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, name := range slices.Concat(s.SourceTopics, s.RepartitionSinkTopics) {
			add(name)
		}
		for _, x := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			add(x.Topic)
		}
	}
	return out
}
