package api

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/actors/share"
	"chronik/actors/transaction"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// Coordinator types.
const (
	coordinatorGroup       = 0
	coordinatorTransaction = 1
	coordinatorShare       = 2
)

// findCoordinator answers FindCoordinator 0-6. The coordinator of a group, a transactional id or (from
// version 6 on) a share-partition is the leader of the corresponding partition of an internal topic. The
// topic is created when somebody first asks.
func findCoordinator(c *Call) {
	req := c.Request.(*kmsg.FindCoordinatorRequest)
	resp := kmsg.NewPtrFindCoordinatorResponse()
	if req.Version < 4 {
		x := c.coordinator(req.CoordinatorKey, req.CoordinatorType)
		resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Host, resp.Port = x.ErrorCode, x.ErrorMessage, x.NodeID, x.Host, x.Port
		if x.ErrorCode == 0 {
			resp.ErrorMessage = nullable("NONE")
		}
		c.Reply(resp)
		return
	}
	for _, key := range req.CoordinatorKeys {
		resp.Coordinators = append(resp.Coordinators, c.coordinator(key, req.CoordinatorType))
	}
	c.Reply(resp)
}

func (c *Call) coordinator(key string, kind int8) kmsg.FindCoordinatorResponseCoordinator {
	x := kmsg.NewFindCoordinatorResponseCoordinator()
	x.Key, x.NodeID, x.Port = key, -1, -1
	fail := func(code kerror.Code, text string) kmsg.FindCoordinatorResponseCoordinator {
		x.ErrorCode, x.ErrorMessage = int16(code), nullable(text)
		return x
	}
	name := group.TopicName
	switch kind {
	case coordinatorGroup:
	case coordinatorTransaction:
		name = transaction.TopicName
	case coordinatorShare:
		name = share.TopicName
		if _, ok := share.ParseKey(key); !ok || c.Header.Version < 6 {
			return fail(kerror.InvalidRequest, kerror.InvalidRequest.Text())
		}
	default:
		return fail(kerror.InvalidRequest, fmt.Sprintf("unsupported coordinator type %d", kind))
	}
	im := c.Image()
	t := im.Topics[name]
	if t == nil {
		c.ensureTopic(name)
		if c.View().Leader(wal.MetaGroup).Leader == kafka.NoNode {
			return fail(kerror.CoordinatorNotAvailable, NoLeaderText) // the topic cannot be created either
		}
		return fail(kerror.CoordinatorNotAvailable, kerror.CoordinatorNotAvailable.Text())
	}
	p := t.Partitions[group.PartitionFor(key, len(t.Partitions))]
	leader := c.View().Leader(p.Group).Leader // read once: it may change at any time
	host, port, ok := c.Advertised(im.Nodes[leader])
	if !ok {
		c.Client.Shared.noLeader(c, p)
		return fail(kerror.CoordinatorNotAvailable, NoLeaderText)
	}
	fine := ""
	x.ErrorMessage = &fine
	x.NodeID, x.Host, x.Port = int32(leader), host, port
	return x
}
