package group

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// manager routes calls to the shard of the group's partition. It never blocks and makes no decisions.
type manager struct {
	node   *actors.Node
	shards *coordinator.Shards
	lists  map[uint64]*listing
	token  uint64
	lag    *actor.PID
}

// listing collects the shards' answers to one ListGroups.
type listing struct {
	call    *message.GroupCall
	missing int
	code    kerror.Code
	groups  []kmsg.ListGroupsResponseGroup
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
		m := &manager{node: node, lists: map[uint64]*listing{}}
		m.shards = coordinator.NewShards(node, actors.KindGroup, func(n *actors.Node, e *message.CoordinatorElected) func() actor.Actor {
			return newShard(n, e, m.lag)
		})
		return m
	}
}

// Receive implements actor.Actor.
func (m *manager) Receive(ctx actor.Context) {
	switch msg := ctx.Message().(type) {
	case *actor.Started:
		m.started(ctx)
	case *message.GroupCall:
		m.call(ctx, msg)
	case *message.GroupReply:
		m.listed(ctx, msg)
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

func (m *manager) list(ctx actor.Context, c *message.GroupCall) {
	shards := m.shards.All()
	if len(shards) == 0 {
		c.ReplyTo.Send(ctx, groupReply(c.Token, refuse(c.Request, kerror.None)))
		return
	}
	m.token++
	m.lists[m.token] = &listing{call: c, missing: len(shards)}
	for _, s := range shards {
		ctx.Send(s, &message.GroupCall{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: m.token}, Request: c.Request})
	}
}

func (m *manager) listed(ctx actor.Context, r *message.GroupReply) {
	l := m.lists[r.Token]
	if l == nil {
		return
	}
	part := r.Response.(*kmsg.ListGroupsResponse)
	if part.ErrorCode != 0 {
		l.code = kerror.Code(part.ErrorCode)
	}
	l.groups = append(l.groups, part.Groups...)
	l.missing--
	if l.missing > 0 {
		return
	}
	delete(m.lists, r.Token)
	out := refuse(l.call.Request, l.code).(*kmsg.ListGroupsResponse)
	if l.code == kerror.None {
		out.Groups = l.groups
		slices.SortFunc(out.Groups, func(a, b kmsg.ListGroupsResponseGroup) int {
			switch {
			case a.Group < b.Group:
				return -1
			case a.Group > b.Group:
				return 1
			}
			return 0
		})
	}
	l.call.ReplyTo.Send(ctx, groupReply(l.call.Token, out))
}

func (m *manager) topicsDeleted(ctx actor.Context, t *message.TopicsDeleted) {
	for _, s := range m.shards.All() {
		ctx.Send(s, t)
	}
}
