package group

import (
	"cmp"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// manager routes calls to the shard of the group's partition. It never blocks and makes no decisions.
type manager struct {
	node   *actors.Node
	shards *coordinator.Shards
	box    *ask.Box
	lag    *actor.PID
}

// NewManager returns the producer of a node's group manager. The manager is spawned with KindGroup, and
// Node.Groups refers to it. It expects CoordinatorElected for every partition of __consumer_offsets whose
// leadership the node gains or loses, and GroupCall from connections. Each call gets exactly one
// GroupReply. JoinGroup and SyncGroup may wait for other members, up to the group's rebalance timeout; all
// other calls are answered within 5 seconds.
//
// A GroupCall concerns one group: DescribeGroups and DeleteGroups name one group, and OffsetFetch has the
// form of version 8 or later with one group. In OffsetCommit, OffsetFetch and OffsetDelete, the caller has
// added topic names and, if known, ids, and has removed topics and partitions that do not exist. The
// coordinator may keep byte slices of the request.
func NewManager(node *actors.Node) func() actor.Actor {
	return func() actor.Actor {
		m := &manager{node: node, box: node.NewBox()}
		m.shards = coordinator.NewShards(node, actors.KindGroup, func(n *actors.Node, e *message.CoordinatorElected) func() actor.Actor {
			return newShard(n, e, m.lag)
		})
		return m
	}
}

// Receive implements actor.Actor.
func (m *manager) Receive(ctx actor.Context) {
	if m.box.Receive(ctx) {
		return
	}
	switch msg := ctx.Message().(type) {
	case *actor.Started:
		m.started(ctx)
	case *message.GroupCall:
		m.call(ctx, msg)
	case *message.CountExpiring:
		m.shards.CountExpiring(ctx, m.box, msg)
	case *message.CoordinatorElected:
		m.shards.Elected(ctx, msg)
	case *message.TransactionEnded:
		if s := m.shards.Of(msg.Partition); s != nil {
			ctx.Send(s, msg)
		}
	case *message.TopicsDeleted:
		m.topicsDeleted(ctx, msg)
	}
}

func (m *manager) started(ctx actor.Context) {
	if m.node.Metrics != nil {
		m.lag = ctx.Spawn(m.node.Runtime.Props(actors.KindLagMonitor, func() actor.Actor { return newLagMonitor(m.node) }))
		m.node.LagMonitor.Store(m.lag)
	}
}

func (m *manager) call(ctx actor.Context, c *message.GroupCall) {
	if _, ok := c.Request.(*kmsg.ListGroupsRequest); ok {
		m.list(ctx, c)
		return
	}
	topic := m.node.View.Image().Topics[TopicName]
	if topic != nil && len(topic.Partitions) > 0 {
		if s := m.shards.Of(PartitionFor(c.Group, len(topic.Partitions))); s != nil {
			ctx.Send(s, c)
			return
		}
	}
	c.ReplyTo.Send(ctx, groupReply(c.Token, refuse(c.Request, kerror.NotCoordinator)))
}

// list merges the shards' answers to ListGroups.
func (m *manager) list(ctx actor.Context, c *message.GroupCall) {
	shards := m.shards.All()
	missing, code := len(shards), kerror.None
	var groups []kmsg.ListGroupsResponseGroup
	answer := func(ctx actor.Context) {
		out := refuse(c.Request, code).(*kmsg.ListGroupsResponse)
		if code == kerror.None {
			slices.SortFunc(groups, func(a, b kmsg.ListGroupsResponseGroup) int { return cmp.Compare(a.Group, b.Group) })
			out.Groups = groups
		}
		c.Send(ctx, groupReply(c.Token, out))
	}
	if missing == 0 {
		answer(ctx)
	}
	build := func(to message.ReplyTo) *message.GroupCall {
		return &message.GroupCall{ReplyTo: to, Request: c.Request}
	}
	for _, s := range shards {
		ask.For(m.box, s, ask.NoDeadline, build, func(r *message.GroupReply, _ error) {
			part := r.Response.(*kmsg.ListGroupsResponse)
			code = cmp.Or(kerror.Code(part.ErrorCode), code)
			groups = append(groups, part.Groups...)
			if missing--; missing == 0 {
				answer(m.box.Context())
			}
		})
	}
}

func (m *manager) topicsDeleted(ctx actor.Context, t *message.TopicsDeleted) {
	for _, s := range m.shards.All() {
		ctx.Send(s, t)
	}
}
