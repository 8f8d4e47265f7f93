package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

var shareHeartbeatRule = newRule(func(c *Call, req *kmsg.ShareGroupHeartbeatRequest) bool {
	return c.maySubscribe(req.GroupID, req.SubscribedTopicNames)
}, "", readGroup, describeTopic)

var shareDescribeRule = newRule(func(c *Call, req *kmsg.ShareGroupDescribeRequest) bool {
	amend(c, func(resp *kmsg.ShareGroupDescribeResponse) {
		for i := range resp.Groups {
			g, allowed := &resp.Groups[i], true
			for _, m := range g.Members {
				for _, t := range m.Assignment.TopicPartitions {
					allowed = allowed && c.grant.Need(describeTopic, t.Topic)
				}
			}
			if !allowed {
				*g = kmsg.ShareGroupDescribeResponseGroup{GroupID: g.GroupID, ErrorCode: topicDeniedCode,
					ErrorMessage: hiddenTopics, AuthorizedOperations: noOperations}
			}
			c.grant.AuthorizedOperations(&g.AuthorizedOperations, acl.Group, g.GroupID)
		}
	})
	return c.stripGroups(&req.GroupIDs, describeGroup)
}, "all topics that are assigned in the group", describeGroup, describeTopic)

// shareRecordsRule returns the rule of an API whose handler finds each partition with Call.shareAt.
func shareRecordsRule[R kmsg.Request](groupOf func(R) *string) *rule {
	return newRule(func(c *Call, req R) bool {
		c.grant.Topics = acl.Read
		id := groupOf(req)
		return id == nil || c.grant.Need(readGroup, *id) || c.deny(groupDenied.whole(req)) // the handler refuses nil
	}, "", readGroup, readTopic)
}

var (
	shareFetchRule = shareRecordsRule(func(r *kmsg.ShareFetchRequest) *string { return r.GroupID })
	shareAckRule   = shareRecordsRule(func(r *kmsg.ShareAcknowledgeRequest) *string { return r.GroupID })
)

// withhold ends the fetching from partitions that the client may no longer read. Records that were acquired
// meanwhile are delivered again when their locks expire.
func (f *shareFetchCall) withhold() {
	if !f.grant.Enforced() {
		return
	}
	member := f.grant.Need(readGroup, f.session.key.group)
	for _, p := range f.parts {
		if p.code != kerror.None {
			continue
		}
		code, withheld := f.withheld(f.im, "", p.key.id, true)
		if !member && !withheld {
			code, withheld = kerror.TopicAuthorizationFailed, true
		}
		if withheld {
			p.code = code
			p.batches, p.got = nil, nil
			p.fetch = p.fetch && code != kerror.None
		}
	}
}

var describeShareOffsetsRule = newRule(func(c *Call, req *kmsg.DescribeShareGroupOffsetsRequest) bool {
	amend(c, func(resp *kmsg.DescribeShareGroupOffsetsResponse) {
		for i := range req.Groups { // the denied ones are no longer in the request, and come last in the response
			c.hideShareOffsets(&resp.Groups[i], req.Groups[i].Topics == nil)
		}
		for i := len(req.Groups); i < len(resp.Groups); i++ {
			resp.Groups[i].Topics = nil
		}
	})
	return strip(c, &req.Groups, groupDenied,
		func(g *kmsg.DescribeShareGroupOffsetsRequestGroup) bool {
			return c.grant.Need(describeGroup, g.GroupID)
		})
}, "a listing of all topics is filtered", describeGroup, describeTopic)

func (c *Call) hideShareOffsets(g *kmsg.DescribeShareGroupOffsetsResponseGroup, listing bool) {
	if listing {
		g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.DescribeShareGroupOffsetsResponseGroupTopic) bool {
			return !c.grant.SeesTopic(t.Topic)
		})
		return
	}
	for i := range g.Topics {
		t := &g.Topics[i]
		if c.grant.Need(describeTopic, t.Topic) {
			continue
		}
		t.TopicID = [16]byte{}
		for k, p := range t.Partitions {
			x := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopicPartition()
			x.Partition, x.StartOffset = p.Partition, -1
			x.ErrorCode, x.ErrorMessage = topicDeniedCode, nullable(kerror.TopicAuthorizationFailed.Text())
			t.Partitions[k] = x
		}
	}
}

var alterShareOffsetsRule = newRule(func(c *Call, req *kmsg.AlterShareGroupOffsetsRequest) bool {
	return c.mayUseGroup(readGroup, req.GroupID) && strip(c, &req.Topics, withMessage(kerror.TopicAuthorizationFailed),
		func(t *kmsg.AlterShareGroupOffsetsRequestTopic) bool { return c.grant.Need(readTopic, t.Topic) })
}, "", readGroup, readTopic)

var deleteShareOffsetsRule = newRule(func(c *Call, req *kmsg.DeleteShareGroupOffsetsRequest) bool {
	return c.mayUseGroup(deleteGroup, req.GroupID) && strip(c, &req.Topics, withMessage(kerror.TopicAuthorizationFailed),
		func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) bool { return c.grant.Need(readTopic, t.Topic) })
}, "", deleteGroup, readTopic)
