package transaction

import (
	"cmp"
	"errors"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/coordinator"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// TopicName is the internal topic that stores transactions.
const TopicName = "__transaction_state"

// PartitionFor returns the partition of __transaction_state that stores a transactional id. The hash is
// the same as for groups.
func PartitionFor(id string, partitions int) kafka.PartitionIndex {
	return group.PartitionFor(id, partitions)
}

// maxPending limits the unanswered requests of other nodes.
const maxPending = 100_000

// manager routes requests to the shard of the transactional id, and verifications and markers to the node
// that leads the partition in question.
type manager struct {
	node   *actors.Node
	box    *ask.Box
	shards *coordinator.Shards
}

// NewManager returns the function that creates a node's transaction manager, which is to be spawned with
// KindTransaction as Node.Transactions.
func NewManager(node *actors.Node) func() actor.Actor {
	return func() actor.Actor {
		return &manager{node: node, box: node.NewBox(), shards: coordinator.NewShards(node, actors.KindTransaction, newShard)}
	}
}

// Receive implements actor.Actor.
func (m *manager) Receive(ctx actor.Context) {
	if m.box.Receive(ctx) {
		return
	}
	switch msg := ctx.Message().(type) {
	case *message.TxnCall:
		m.call(ctx, msg)
	case *message.CountExpiring:
		m.shards.CountExpiring(ctx, m.box, msg)
	case *message.CoordinatorElected:
		m.shards.Elected(ctx, msg)
	case *message.VerifyTransaction:
		m.verify(ctx, msg)
	case *message.WriteMarker:
		m.marker(ctx, msg)
	case *peerlink.Request:
		if m.box.Len() < maxPending {
			msg.Serve(ctx, peerlink.VerifyTransaction.With(m.verifyHere), peerlink.WriteMarker.With(m.markerHere))
		}
	case *message.HoldDecisions:
		m.hold(ctx, msg)
	}
}

// shardOf returns the Raft group that stores a transactional id, or 0, and its shard if this node leads it.
func (m *manager) shardOf(id string) (wal.GroupID, *actor.PID) {
	topic := m.node.View.Image().Topics[TopicName]
	if topic == nil || len(topic.Partitions) == 0 {
		return 0, nil
	}
	index := PartitionFor(id, len(topic.Partitions))
	return topic.Partitions[index].Group, m.shards.Of(index)
}

func (m *manager) call(ctx actor.Context, c *message.TxnCall) {
	if _, ok := c.Request.(*kmsg.ListTransactionsRequest); ok {
		m.list(ctx, c)
		return
	}
	if _, s := m.shardOf(c.ID); s != nil {
		ctx.Send(s, c)
		return
	}
	c.Send(ctx, &message.TxnReply{Answered: message.Answered{Token: c.Token}, Response: Refuse(c.Request, kerror.NotCoordinator)})
}

// list collects the replies of all shards.
func (m *manager) list(ctx actor.Context, c *message.TxnCall) {
	out := Refuse(c.Request, kerror.None).(*kmsg.ListTransactionsResponse)
	shards := m.shards.All()
	missing := len(shards)
	end := func() {
		if missing > 0 {
			return
		}
		if out.ErrorCode != 0 {
			out.TransactionStates = nil
		}
		c.Send(ctx, &message.TxnReply{Answered: message.Answered{Token: c.Token}, Response: out})
	}
	build := func(to message.ReplyTo) *message.TxnCall { return &message.TxnCall{ReplyTo: to, Request: c.Request} }
	for _, s := range shards {
		ask.For(m.box, s, ask.NoDeadline, build, func(r *message.TxnReply, _ error) {
			part := r.Response.(*kmsg.ListTransactionsResponse)
			out.ErrorCode = max(out.ErrorCode, part.ErrorCode)
			out.TransactionStates = append(out.TransactionStates, part.TransactionStates...)
			missing--
			end()
		})
	}
	end()
}

// ended tells the group manager the outcome of a transaction if the marker is in a partition that stores
// group offsets.
func (m *manager) ended(ctx actor.Context, w *message.WriteMarker, at kafka.Offset) {
	if ref, ok := m.node.View.Image().ByGroup[w.Group]; ok && ref.Topic.Name == group.TopicName {
		ctx.Send(m.node.Groups, &message.TransactionEnded{Partition: ref.Partition.Index, Producer: w.Producer, Commit: w.Commit, Offset: at})
	}
}

// verify passes a verification on to the coordinator of the transactional id.
func (m *manager) verify(ctx actor.Context, v *message.VerifyTransaction) {
	reply := func(code kerror.Code, err error) {
		v.Send(ctx, &message.VerifyTransactionReply{Answered: message.Answered{Token: v.Token}, Reason: outcome(code, err)})
	}
	switch g, _ := m.shardOf(v.ID); {
	case g == 0:
		reply(kerror.CoordinatorNotAvailable, nil)
	case m.leads(g):
		m.verifyHere(v, reply)
	default:
		peerlink.VerifyTransaction.Ask(m.box, m.node, peerlink.LeaderOf(m.node, g), message.TransactionWait, v, reply)
	}
}

func (m *manager) verifyHere(v *message.VerifyTransaction, reply func(kerror.Code, error)) {
	_, s := m.shardOf(v.ID)
	if s == nil {
		reply(kerror.NotCoordinator, nil)
		return
	}
	build := func(to message.ReplyTo) *message.VerifyTransaction {
		q := *v
		q.ReplyTo = to
		return &q
	}
	ask.For(m.box, s, ask.NoDeadline, build, func(r *message.VerifyTransactionReply, _ error) { reply(r.Reason, nil) })
}

// marker has a marker written by the leader of its partition.
func (m *manager) marker(ctx actor.Context, w *message.WriteMarker) {
	reply := func(code kerror.Code, err error) {
		w.Send(ctx, &message.WriteMarkerReply{Answered: message.Answered{Token: w.Token}, Reason: outcome(code, err)})
	}
	if w.Local || m.leads(w.Group) {
		m.markerHere(w, reply)
		return
	}
	peerlink.WriteMarker.Ask(m.box, m.node, peerlink.LeaderOf(m.node, w.Group), message.TransactionWait, w, reply)
}

// markerHere has no deadline, because the group manager must learn of a marker however late it is committed.
func (m *manager) markerHere(w *message.WriteMarker, reply func(kerror.Code, error)) {
	pid := m.node.View.Replica(w.Group)
	if pid == nil {
		reply(kerror.NotLeaderOrFollower, nil)
		return
	}
	at := cmp.Or(w.Time, kafka.Timestamp(m.node.Stamp().UnixMilli()))
	raw := batch.BuildMarker(batch.Producer{ID: w.Producer, Epoch: w.Epoch}, batch.Marker{Commit: w.Commit, CoordinatorEpoch: w.CoordinatorEpoch}, at)
	h, _ := batch.ParseHeader(raw)
	build := func(to message.ReplyTo) *message.AppendBatch {
		return &message.AppendBatch{ReplyTo: to, Raw: raw, Header: h, Acks: -1, LeaderEpoch: kafka.NoLeaderEpoch,
			Coordinator: true, MarkerVersion: w.Version, Repeats: w.Repeats}
	}
	ask.For(m.box, pid, ask.NoDeadline, build, func(r *message.AppendBatchReply, _ error) {
		if r.Reason == kerror.None {
			m.ended(m.box.Context(), w, r.BaseOffset)
		}
		reply(r.Reason, nil)
	})
}

func (m *manager) leads(g wal.GroupID) bool {
	return m.node.View.Leader(g).Leader == m.node.View.NodeID
}

// outcome returns the code of a call that may have failed. It is never NotLeaderOrFollower then, which a replica that
// asks for a verification would take for a statement about its own partition.
func outcome(code kerror.Code, err error) kerror.Code {
	switch {
	case errors.Is(err, ask.ErrTimeout):
		return kerror.RequestTimedOut
	case err != nil:
		return kerror.CoordinatorNotAvailable
	}
	return code
}
