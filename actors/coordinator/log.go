package coordinator

import (
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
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

	// Box is the shard's. Scope is the part of it that belongs to the loaded state: Loader.Stop cancels all of that.
	Box, Scope *ask.Box
}

// NewLog returns the log of a partition that this node was elected to lead.
func NewLog(node *actors.Node, topic string, e *message.CoordinatorElected) *Log {
	box := node.NewBox()
	return &Log{Node: node, Partition: e.Partition, Group: e.Group, Epoch: e.Epoch, Box: box, Scope: box.Scope(),
		Logger: node.Env.Log.With("partition", topic, "index", int32(e.Partition), "epoch", int32(e.Epoch))}
}

// Now returns the wall-clock time.
func (l *Log) Now() time.Time { return l.Node.Env.Clock.Now() }

func (l *Log) replica() *actor.PID { return l.Node.View.Replica(l.Group) }

// Append appends a batch with acks=all.
func (l *Log) Append(b *batch.Builder, done func(*message.AppendBatchReply)) {
	raw := b.Build()
	h, _ := batch.ParseHeader(raw)
	build := func(to message.ReplyTo) *message.AppendBatch {
		return &message.AppendBatch{ReplyTo: to, Raw: raw, Header: h, Acks: -1, LeaderEpoch: l.Epoch, Coordinator: true}
	}
	ask.For(l.Scope, l.replica(), ask.NoDeadline, build, func(r *message.AppendBatchReply, err error) {
		if err != nil {
			r = &message.AppendBatchReply{Reason: kerror.NotLeaderOrFollower}
		}
		done(r)
	})
}

// Barrier asks for a read barrier, and reports whether that has confirmed that this node still leads.
func (l *Log) Barrier(done func(leads bool)) {
	build := func(to message.ReplyTo) *message.ReadBarrier {
		return &message.ReadBarrier{ReplyTo: to, LeaderEpoch: l.Epoch}
	}
	ask.For(l.Scope, l.replica(), ask.NoDeadline, build, func(r *message.ReadBarrierReply, err error) {
		done(err == nil && r.Reason == kerror.None)
	})
}

// ReportUnknownAppend logs that the partition is reloaded, since an append may or may not be in it. That is routine when
// leadership moves.
func (l *Log) ReportUnknownAppend(code kerror.Code) {
	log := l.Logger.Warn
	if code == kerror.NotLeaderOrFollower || code == kerror.FencedLeaderEpoch {
		log = l.Logger.Info
	}
	log("append outcome unknown; reloading the coordinator partition", "error", code.String())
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

// CatchUp is ask.Box.CatchUp. What is missing in the image once it has caught up was deleted, and not just created a
// moment ago.
func (l *Log) CatchUp(done func(caught bool)) ask.Handle { return l.Scope.CatchUp(3*time.Second, done) }

// Loaded logs that a partition was loaded with n entries of state. Most partitions have none, which is not worth a
// line at the default level.
func (l *Log) Loaded(n int, text string, attrs ...any) {
	if n == 0 {
		l.Logger.Debug(text, attrs...)
	} else {
		l.Logger.Info(text, attrs...)
	}
}
