package coordinator

import (
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// Log is a partition of a coordinator's topic, as used by its shard in one leader epoch.
type Log struct {
	Node      *actors.Node
	Partition kafka.PartitionIndex
	Group     wal.GroupID
	Epoch     kafka.LeaderEpoch
	Logger    *slog.Logger

	token uint64
}

// NewLog returns the log of a partition that this node was elected to lead.
func NewLog(node *actors.Node, topic string, e *message.CoordinatorElected) *Log {
	return &Log{Node: node, Partition: e.Partition, Group: e.Group, Epoch: e.Epoch,
		Logger: node.Env.Log.With("partition", topic, "index", int32(e.Partition), "epoch", int32(e.Epoch))}
}

// Token returns a new request number.
func (l *Log) Token() uint64 {
	l.token++
	return l.token
}

// Now returns the wall-clock time.
func (l *Log) Now() time.Time { return l.Node.Env.Clock.Now() }

// After sends m to the shard, after d.
func (l *Log) After(ctx actor.Context, d time.Duration, m any) (cancel func()) {
	root, self := ctx.ActorSystem().Root, ctx.Self()
	return l.Node.Env.Clock.After(d, func() { root.Send(self, m) })
}

// Append appends a batch with acks=all. The AppendBatchReply has the returned token. If this node has no
// replica, there is no reply; the shard will be told to resign.
func (l *Log) Append(ctx actor.Context, b *batch.Builder) (token uint64) {
	raw := b.Build()
	h, _ := batch.ParseHeader(raw)
	token = l.Token()
	if pid := l.Node.View.Replica(l.Group); pid != nil {
		ctx.Send(pid, &message.AppendBatch{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: token}, Raw: raw, Header: h, Acks: -1, LeaderEpoch: l.Epoch, Coordinator: true})
	}
	return token
}

// Barrier asks for a read barrier, which confirms that this node still leads. The ReadBarrierReply has
// the returned token. asked is false if this node has no replica.
func (l *Log) Barrier(ctx actor.Context) (token uint64, asked bool) {
	token = l.Token()
	pid := l.Node.View.Replica(l.Group)
	if pid == nil {
		return token, false
	}
	ctx.Send(pid, &message.ReadBarrier{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: token}, LeaderEpoch: l.Epoch})
	return token, true
}

// WriteError returns the error that Apache Kafka reports to clients after a failed write to the log of
// transactions or share groups. Consumer groups have other rules.
func WriteError(code kerror.Code) kerror.Code {
	switch code {
	case kerror.UnknownTopicOrPartition, kerror.NotEnoughReplicas, kerror.NotEnoughReplicasAfterAppend, kerror.RequestTimedOut:
		return kerror.CoordinatorNotAvailable
	case kerror.NotLeaderOrFollower, kerror.KafkaStorageError, kerror.FencedLeaderEpoch:
		return kerror.NotCoordinator
	case kerror.MessageTooLarge, kerror.RecordListTooLarge:
		return kerror.UnknownServerError
	}
	return code
}

// AskMetadata asks how far the cluster's metadata log is. The MetaCommandReply has the returned token. If
// it says Caught, this node has applied everything that was committed when it asked. What is missing in
// its image then was deleted, and not just created a moment ago.
func (l *Log) AskMetadata(ctx actor.Context) (token uint64) {
	token = l.Token()
	ctx.Send(l.Node.Metadata(), &message.MetaCommand{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: token}, Kind: message.CmdBarrier, Deadline: l.Now().Add(metadataWait)})
	return token
}

// metadataWait is the timeout of AskMetadata.
const metadataWait = 3 * time.Second

// Loaded logs that a partition was loaded with n entries of state. Most partitions have none, which is not worth a
// line at the default level.
func (l *Log) Loaded(n int, text string, attrs ...any) {
	if n == 0 {
		l.Logger.Debug(text, attrs...)
	} else {
		l.Logger.Info(text, attrs...)
	}
}
