package peerlink

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// describeTimeout is how long the link waits for a replica. One that is removed just then never answers.
const describeTimeout = time.Minute

// serve answers the calls that have no Server.
func (l *Link) serve(ctx actor.Context, r *Request) {
	r.Serve(ctx, Health.With(l.health), DescribeReplica.With(l.describeReplica), DescribeLog.With(l.describeLog))
}

// health returns the node's health report. It asks no other actor, since the report matters most when an actor hangs.
func (l *Link) health(_ extension.None, reply func(health.Report, error)) {
	reply(l.o.Node.HealthReport(), nil)
}

func (l *Link) describeReplica(g wal.GroupID, reply func(*message.DescribeReplicaReply, error)) {
	if l.box.Len() >= maxCalls {
		reply(nil, ErrBusy)
		return
	}
	replica := l.local(g)
	if replica == nil || g == wal.MetaGroup {
		reply(&message.DescribeReplicaReply{Reason: kerror.NotLeaderOrFollower}, nil)
		return
	}
	build := func(to message.ReplyTo) *message.DescribeReplica {
		return &message.DescribeReplica{ReplyTo: to, Retention: true}
	}
	ask.For(l.box, replica, describeTimeout, build, reply)
}

func (l *Link) describeLog(g wal.GroupID, reply func(*message.ReplicaLog, error)) {
	if l.box.Len() >= maxCalls {
		reply(nil, ErrBusy)
		return
	}
	build := func(to message.ReplyTo) *message.DescribeLog { return &message.DescribeLog{ReplyTo: to, Group: g} }
	ask.For(l.box, l.o.Node.Broker(), describeTimeout, build, func(r *message.DescribeLogReply, err error) {
		if err == nil {
			reply(r.Log, nil)
		}
	})
}
