package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/protocol/kerror"
)

// multiGroup is the first version of OffsetFetch with several groups. Coordinators understand only this
// form.
const multiGroup = 8

// offsetFetch answers OffsetFetch 1-10. Each group's coordinator is asked.
func offsetFetch(c *Call) {
	req := c.Request.(*kmsg.OffsetFetchRequest)
	im := c.Image()
	groups := req.Groups
	if req.Version < multiGroup {
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = req.Group
		if req.Topics != nil {
			g.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
		}
		for _, t := range req.Topics {
			x := kmsg.NewOffsetFetchRequestGroupTopic()
			x.Topic, x.Partitions = t.Topic, t.Partitions
			g.Topics = append(g.Topics, x)
		}
		groups = []kmsg.OffsetFetchRequestGroup{g}
	}
	out := make([]kmsg.OffsetFetchResponseGroup, len(groups))
	arrived := gather(len(groups), func() { c.Reply(offsetFetchResponse(req.Version, out)) })
	for i := range groups {
		c.fetchGroup(im, req, groups[i], func(g kmsg.OffsetFetchResponseGroup) {
			if req.Version < 2 && g.ErrorCode != 0 { // version 1 has no error code for the whole group
				for _, t := range groups[i].Topics {
					g.Topics = append(g.Topics, unknownOffsets(t, kerror.Code(g.ErrorCode)))
				}
			}
			out[i] = g
			arrived()
		})
	}
}

// fetchGroup asks for the offsets of one group. Coordinators know topics by name, so unknown topic ids
// are answered here.
func (c *Call) fetchGroup(im *cluster.Image, req *kmsg.OffsetFetchRequest, g kmsg.OffsetFetchRequestGroup, then func(kmsg.OffsetFetchResponseGroup)) {
	byID := req.Version >= 10
	var unknown []kmsg.OffsetFetchResponseGroupTopic
	mayBeUndeleted, mayBeAdded := false, false
	if g.Topics != nil {
		topics := []kmsg.OffsetFetchRequestGroupTopic{}
		for _, t := range g.Topics {
			topic, code := topicOf(im, t.Topic, t.TopicID, byID)
			switch {
			case topic != nil:
				t.Topic, t.TopicID = topic.Name, topic.ID
			case byID:
				unknown = append(unknown, unknownOffsets(t, code))
				continue
			case len(im.ByFormerName[t.Topic]) > 0:
				mayBeUndeleted = true
			}
			beyond := func(p int32) bool { return p >= 0 && topic != nil && topic.Partition(p) == nil }
			mayBeAdded = mayBeAdded || (im.AtLeast(cluster.Level8) && slices.ContainsFunc(t.Partitions, beyond))
			topics = append(topics, t)
		}
		g.Topics = topics
	}
	one := *req
	one.Version, one.Group, one.Topics = max(req.Version, multiGroup), "", nil
	one.Groups = []kmsg.OffsetFetchRequestGroup{g}
	answer := func(r kmsg.Response) {
		x := r.(*kmsg.OffsetFetchResponse).Groups[0]
		if x.ErrorCode == 0 {
			x.Topics = append(unknown, x.Topics...)
		}
		if byID {
			x.Topics = withIDs(im, x.Topics)
		}
		then(x)
	}
	// With outdated metadata the answer would be "no offset", and the consumer would reset its position.
	if mayBeUndeleted || mayBeAdded {
		catchUpMetadata(c, commandPatience, func(stale bool) {
			if stale && mayBeAdded {
				answer(group.Refuse(&one, kerror.CoordinatorNotAvailable))
				return
			}
			c.askGroupAs(g.Group, &one, Patience, answer)
		})
		return
	}
	c.askGroupAs(g.Group, &one, Patience, answer)
}

// withIDs fills in missing topic ids, and drops topics that no longer exist.
func withIDs(im *cluster.Image, topics []kmsg.OffsetFetchResponseGroupTopic) (out []kmsg.OffsetFetchResponseGroupTopic) {
	for _, t := range topics {
		if t.TopicID == [16]byte{} {
			known := im.Topics[t.Topic]
			if known == nil {
				continue
			}
			t.TopicID = known.ID
		}
		out = append(out, t)
	}
	return out
}

func unknownOffsets(t kmsg.OffsetFetchRequestGroupTopic, code kerror.Code) kmsg.OffsetFetchResponseGroupTopic {
	x := kmsg.NewOffsetFetchResponseGroupTopic()
	x.Topic, x.TopicID = t.Topic, t.TopicID
	for _, p := range t.Partitions {
		y := kmsg.NewOffsetFetchResponseGroupTopicPartition()
		none := ""
		y.Partition, y.Offset, y.LeaderEpoch, y.Metadata, y.ErrorCode = p, -1, -1, &none, int16(code)
		x.Partitions = append(x.Partitions, y)
	}
	return x
}

// offsetFetchResponse converts the responses of the groups to the layout of a version.
func offsetFetchResponse(version int16, groups []kmsg.OffsetFetchResponseGroup) *kmsg.OffsetFetchResponse {
	resp := kmsg.NewPtrOffsetFetchResponse()
	if version >= multiGroup {
		resp.Groups = groups
		return resp
	}
	g := groups[0]
	if version >= 2 {
		resp.ErrorCode = g.ErrorCode
	}
	for _, t := range g.Topics {
		x := kmsg.NewOffsetFetchResponseTopic()
		x.Topic = t.Topic
		for _, p := range t.Partitions {
			y := kmsg.NewOffsetFetchResponseTopicPartition()
			y.Partition, y.Offset, y.LeaderEpoch, y.Metadata, y.ErrorCode = p.Partition, p.Offset, p.LeaderEpoch, p.Metadata, p.ErrorCode
			x.Partitions = append(x.Partitions, y)
		}
		resp.Topics = append(resp.Topics, x)
	}
	return resp
}
