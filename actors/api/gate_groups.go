package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/gate"
	"chronik/actors/group"
	"chronik/protocol/acl"
	"chronik/protocol/kerror"
)

var groupDenied = bare(kerror.GroupAuthorizationFailed)

// mayUseGroup reports whether the client has a permission on a group. If not, it answers the call with an error.
func (c *Call) mayUseGroup(p gate.Permission, id string) bool {
	return c.grant.Need(p, id) || c.deny(group.Refuse(c.Request, kerror.GroupAuthorizationFailed))
}

// memberRule returns the rule of an API for members of a group.
func memberRule[R kmsg.Request](id func(R) string) *rule {
	return newRule(func(c *Call, req R) bool {
		return c.grant.Need(readGroup, id(req)) || c.deny(groupDenied.whole(req))
	}, "", readGroup)
}

var (
	joinRule      = memberRule(func(r *kmsg.JoinGroupRequest) string { return r.Group })
	syncRule      = memberRule(func(r *kmsg.SyncGroupRequest) string { return r.Group })
	heartbeatRule = memberRule(func(r *kmsg.HeartbeatRequest) string { return r.Group })
	leaveRule     = memberRule(func(r *kmsg.LeaveGroupRequest) string { return r.Group })
	topologyRule  = memberRule(func(r *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) string { return r.Group })
)

var coordinatorRule = newRule(guardCoordinator, "by the type of the key; ClusterAction for share-partitions",
	describeGroup, describeTransaction, clusterAction)

func guardCoordinator(c *Call, req *kmsg.FindCoordinatorRequest) bool {
	code := kerror.ClusterAuthorizationFailed
	allowed := func(*string) bool { return c.grant.Need(clusterAction, acl.ClusterName) }
	switch req.CoordinatorType {
	case coordinatorGroup:
		code, allowed = kerror.GroupAuthorizationFailed, func(id *string) bool { return c.grant.Need(describeGroup, *id) }
	case coordinatorTransaction:
		code = kerror.TransactionalIDAuthorizationFailed
		allowed = func(id *string) bool { return c.grant.Need(describeTransaction, *id) }
	}
	amend(c, func(resp *kmsg.FindCoordinatorResponse) {
		if resp.ErrorCode == int16(code) {
			resp.NodeID, resp.Port = -1, -1
		}
		for i := range resp.Coordinators {
			if x := &resp.Coordinators[i]; x.ErrorCode == int16(code) {
				x.NodeID, x.Port = -1, -1
			}
		}
	})
	if req.Version < 4 {
		return allowed(&req.CoordinatorKey) || c.deny(withMessage(code).whole(req))
	}
	return strip(c, &req.CoordinatorKeys, withMessage(code), allowed)
}

var commitRule = newRule(func(c *Call, req *kmsg.OffsetCommitRequest) bool {
	return c.mayUseGroup(readGroup, req.Group) && stripCommits(c, &req.Topics, req.Version >= 10,
		func(t *kmsg.OffsetCommitRequestTopic) (string, [16]byte) { return t.Topic, t.TopicID })
}, "", readGroup, readTopic)

// stripCommits is strip for the topics of a commit. The coordinator gets topics by the ids that were authorized here,
// so an id that this node does not know yet must not reach the handler.
func stripCommits[T any](c *Call, topics *[]T, byID bool, key func(*T) (string, [16]byte)) bool {
	im := c.Image()
	return strip(c, topics, bare(kerror.UnknownTopicID), func(t *T) bool {
		_, id := key(t)
		return !byID || im.ByID[id] != nil
	}) && strip(c, topics, bare(kerror.TopicAuthorizationFailed), func(t *T) bool {
		name, id := key(t)
		if byID {
			name = im.ByID[id].Name
		}
		return c.grant.Need(readTopic, name)
	})
}

var offsetDeleteRule = newRule(func(c *Call, req *kmsg.OffsetDeleteRequest) bool {
	return c.mayUseGroup(deleteGroup, req.Group) && strip(c, &req.Topics, bare(kerror.TopicAuthorizationFailed),
		func(t *kmsg.OffsetDeleteRequestTopic) bool { return c.grant.Need(readTopic, t.Topic) })
}, "", deleteGroup, readTopic)

var offsetFetchRule = newRule(guardOffsetFetch, "a listing of all topics is filtered", describeGroup, describeTopic)

func guardOffsetFetch(c *Call, req *kmsg.OffsetFetchRequest) bool {
	if req.Version >= multiGroup {
		amend(c, func(resp *kmsg.OffsetFetchResponse) {
			for i := range req.Groups { // the denied ones are no longer in the request, and come last in the response
				c.hideOffsets(&resp.Groups[i], req.Groups[i].Topics == nil)
			}
			for i := len(req.Groups); i < len(resp.Groups); i++ {
				resp.Groups[i].Topics = nil
			}
		})
		return strip(c, &req.Groups, groupDenied,
			func(g *kmsg.OffsetFetchRequestGroup) bool { return c.grant.Need(describeGroup, g.Group) })
	}
	hide := func(t *kmsg.OffsetFetchResponseTopic, code kerror.Code) {
		for i, p := range t.Partitions {
			t.Partitions[i] = kmsg.OffsetFetchResponseTopicPartition{Partition: p.Partition, Offset: -1, LeaderEpoch: -1,
				Metadata: new(string), ErrorCode: int16(code)}
		}
	}
	if !c.grant.Need(describeGroup, req.Group) {
		if req.Version >= 2 {
			return c.deny(groupDenied.whole(req))
		}
		resp := groupDenied.each(req).(*kmsg.OffsetFetchResponse)
		for i := range resp.Topics {
			hide(&resp.Topics[i], groupDenied.code)
		}
		return c.deny(resp)
	}
	amend(c, func(resp *kmsg.OffsetFetchResponse) {
		resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.OffsetFetchResponseTopic) bool {
			if req.Topics == nil {
				return !c.grant.SeesTopic(t.Topic)
			}
			if !c.grant.Need(describeTopic, t.Topic) {
				hide(&t, kerror.TopicAuthorizationFailed)
			}
			return false
		})
	})
	return true
}

// hideOffsets hides the offsets of topics that the client may not describe. A listing of all topics omits them; topics that
// were requested explicitly get an error.
func (c *Call) hideOffsets(g *kmsg.OffsetFetchResponseGroup, listing bool) {
	im := c.Image()
	g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
		name, code := t.Topic, kerror.TopicAuthorizationFailed
		if name == "" && c.Header.Version >= 10 {
			if found := im.ByID[t.TopicID]; found != nil {
				name = found.Name
			} else {
				code = kerror.UnknownTopicID
			}
		}
		if listing {
			return code == kerror.UnknownTopicID || !c.grant.SeesTopic(name)
		}
		if code == kerror.UnknownTopicID || !c.grant.Need(describeTopic, name) {
			for i, p := range t.Partitions {
				t.Partitions[i] = kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p.Partition, Offset: -1,
					LeaderEpoch: -1, Metadata: new(string), ErrorCode: int16(code)}
			}
		}
		return false
	})
}

// stripGroups is strip for a list of group ids.
func (c *Call) stripGroups(ids *[]string, p gate.Permission) bool {
	return strip(c, ids, groupDenied, func(id *string) bool { return c.grant.Need(p, *id) })
}

var describeGroupsRule = newRule(func(c *Call, req *kmsg.DescribeGroupsRequest) bool {
	amend(c, func(resp *kmsg.DescribeGroupsResponse) {
		for i := range resp.Groups {
			c.grant.AuthorizedOperations(&resp.Groups[i].AuthorizedOperations, acl.Group, resp.Groups[i].Group)
		}
	})
	return c.stripGroups(&req.Groups, describeGroup)
}, "", describeGroup)

var deleteGroupsRule = newRule(func(c *Call, req *kmsg.DeleteGroupsRequest) bool {
	return c.stripGroups(&req.Groups, deleteGroup)
}, "", deleteGroup)

var listGroupsRule = newRule(func(c *Call, _ kmsg.Request) bool {
	amend(c, func(resp *kmsg.ListGroupsResponse) {
		resp.Groups = slices.DeleteFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
			return !c.grant.Has(seeCluster, acl.ClusterName) && !c.grant.Sees(describeGroup, g.Group)
		})
	})
	return true
}, "filtered, unless the client may describe the cluster", describeGroup, seeCluster)

// maySubscribe reports whether the client may read the group and describe all the topics. If not, it answers the heartbeat
// with an error.
func (c *Call) maySubscribe(id string, topics []string) bool {
	if !c.mayUseGroup(readGroup, id) {
		return false
	}
	allowed := true
	for _, name := range topics { // all of them, so that `acl why` shows every missing permission
		allowed = c.grant.Need(describeTopic, name) && allowed
	}
	return allowed || c.deny(group.Refuse(c.Request, kerror.TopicAuthorizationFailed))
}

var consumerHeartbeatRule = newRule(func(c *Call, req *kmsg.ConsumerGroupHeartbeatRequest) bool {
	return c.maySubscribe(req.Group, req.SubscribedTopicNames)
}, "a regular expression matches only topics that the client may describe", readGroup, describeTopic)

var streamsHeartbeatRule = newRule(func(c *Call, req *kmsg.StreamsGroupHeartbeatRequest) bool {
	return c.maySubscribe(req.Group, append(topologyTopics(req.Topology), topologySubjectOwners(req.Topology)...))
}, "either Create to create missing internal topics", readGroup, describeTopic, createTopic, createInCluster)

// hiddenTopics is the error of a group that uses a topic which the client may not describe.
var hiddenTopics = nullable("The group has described topic(s) that the client is not authorized to describe.")

var consumerDescribeRule = newRule(func(c *Call, req *kmsg.ConsumerGroupDescribeRequest) bool {
	amend(c, func(resp *kmsg.ConsumerGroupDescribeResponse) {
		for i := range resp.Groups {
			g, allowed := &resp.Groups[i], true
			for _, m := range g.Members {
				for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
					allowed = allowed && c.grant.Need(describeTopic, t.Topic)
				}
			}
			if !allowed {
				*g = kmsg.ConsumerGroupDescribeResponseGroup{Group: g.Group, ErrorCode: topicDeniedCode,
					ErrorMessage: hiddenTopics, AuthorizedOperations: noOperations}
			}
			c.grant.AuthorizedOperations(&g.AuthorizedOperations, acl.Group, g.Group)
		}
	})
	return c.stripGroups(&req.Groups, describeGroup)
}, "all topics that are assigned in the group", describeGroup, describeTopic)

var streamsDescribeRule = newRule(func(c *Call, req *kmsg.StreamsGroupDescribeRequest) bool {
	amend(c, func(resp *kmsg.StreamsGroupDescribeResponse) {
		for i := range resp.Groups {
			g := &resp.Groups[i]
			if slices.ContainsFunc(describedTopics(g.Topology), func(t string) bool { return !c.grant.Need(describeTopic, t) }) {
				*g = kmsg.StreamsGroupDescribeResponseGroup{Group: g.Group, ErrorCode: topicDeniedCode,
					ErrorMessage: hiddenTopics, AuthorizedOperations: noOperations}
			}
			c.grant.AuthorizedOperations(&g.AuthorizedOperations, acl.Group, g.Group)
		}
	})
	return c.stripGroups(&req.Groups, describeGroup)
}, "all topics of the group's topology", describeGroup, describeTopic)

func describedTopics(t *kmsg.StreamsGroupDescribeResponseGroupTopology) (out []string) {
	if t == nil {
		return nil
	}
	for _, s := range t.Subtopologies {
		out = append(append(out, s.SourceTopics...), s.RepartitionSinkTopics...)
		for _, x := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			out = append(out, x.Topic)
		}
	}
	return out
}
