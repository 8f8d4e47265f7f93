package peerlink

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// maxAsked bounds the questions to a peer that it has not answered yet, of some 50 bytes each. A replica that is
// removed just then never answers.
const maxAsked = 100_000

// asking is what this node wants to know about replicas on the peer.
type asking struct {
	token uint64
	asked map[uint64]message.ReplyTo // by the token of the frame
}

// describe and described are the frames of a question and its answer.
type describe struct {
	Token uint64      `json:"Token"`
	Group wal.GroupID `json:"Group"`
	Log   bool        `json:"Log,omitempty"`

	Call *message.ControllerRequest `json:"Call,omitempty"`
}

type described struct {
	Token         uint64       `json:"Token"`
	Reason        kerror.Code  `json:"Reason"`
	HighWatermark kafka.Offset `json:"HighWatermark"`
	LogStart      kafka.Offset `json:"LogStart"`

	Log    *message.ReplicaLog       `json:"Log,omitempty"`
	Result *message.ControllerResult `json:"Result,omitempty"`
}

func (d *described) reply(to message.ReplyTo) *message.DescribeReplicaReply {
	return &message.DescribeReplicaReply{Answered: message.Answered{Token: to.Token}, Reason: d.Reason, HighWatermark: d.HighWatermark, LogStart: d.LogStart}
}

var nobody = described{Reason: kerror.LeaderNotAvailable}

// query sends the peer a question or an answer of a local actor.
func (l *Link) query(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *message.DescribeAway:
		l.ask(ctx, m.ReplyTo, describe{Group: m.Group, Log: m.Log})
	case *message.ControllerCall:
		l.ask(ctx, m.ReplyTo, describe{Call: &m.ControllerRequest})
	case *message.DescribeLogReply:
		l.answerLog(m)
	case *message.DescribeReplicaReply:
		l.answer(m)
	case *message.ControllerReply:
		l.send([][]byte{encodeJSON(kindDescribed, described{Token: m.Token, Result: &m.ControllerResult})})
	}
}

// serve passes a broker's call to the service that it names.
func (l *Link) serve(ctx actor.Context, m *message.ControllerCall) {
	switch n := l.o.Node; {
	case m.Service == message.ControllerHealth:
		m.Send(ctx, m.Reply(n.Health.Report(l.now())))
	case m.Service == message.ControllerAutopilot && n.Autopilot != nil:
		ctx.Send(n.Autopilot, m)
	case m.Service == message.ControllerSecure:
		ctx.Send(n.Broker(), m)
	case m.Service == message.ControllerLinks && n.ClusterLinks != nil:
		ctx.Send(n.ClusterLinks, m)
	case m.Service == message.ControllerBackup && n.Backups != nil:
		ctx.Send(n.Backups, m)
	case m.Service == message.ControllerBackup:
		m.Send(ctx, m.Refusal(kerror.InvalidRequest,
			"the controller has no object store; start every node with --object-store"))
	default:
		m.Send(ctx, m.Refusal(kerror.UnsupportedVersion, "the controller does not serve this call; upgrade it"))
	}
}

// ask sends a question to the peer. An older one does not understand it.
func (l *Link) ask(ctx actor.Context, to message.ReplyTo, q describe) {
	if len(l.asked) == maxAsked {
		l.forget(ctx)
	}
	if !l.connected() || !l.peer().Describes {
		to.Send(ctx, nobody.reply(to))
		return
	}
	if l.asked == nil {
		l.asked = map[uint64]message.ReplyTo{}
	}
	l.token++
	l.asked[l.token], q.Token = to, l.token
	l.send([][]byte{encodeJSON(kindDescribe, q)})
}

// forget answers what the peer will not answer any more, since the connection ended.
func (l *Link) forget(ctx actor.Context) {
	for _, token := range slices.Sorted(maps.Keys(l.asked)) {
		to := l.asked[token]
		to.Send(ctx, nobody.reply(to))
	}
	clear(l.asked)
}

// answer sends the peer what a replica answers. The connection may be another one by now, and not ready.
func (l *Link) answer(m *message.DescribeReplicaReply) {
	if l.connected() {
		l.send([][]byte{encodeJSON(kindDescribed, described{m.Token, m.Reason, m.HighWatermark, m.LogStart, nil, nil})})
	}
}

// answerLog is answer for a question about a replica's log.
func (l *Link) answerLog(m *message.DescribeLogReply) {
	if l.connected() {
		l.send([][]byte{encodeJSON(kindDescribed, described{Token: m.Token, Log: m.Log})})
	}
}

// describe passes a question to the replica, which answers to this link, or an answer to who has asked.
func (l *Link) describe(ctx actor.Context, kind byte, body []byte) error {
	if kind == kindDescribe {
		var q describe
		if json.Unmarshal(body, &q) != nil {
			return errMalformed
		}
		switch to, back := l.local(q.Group), (message.ReplyTo{PID: ctx.Self(), Token: q.Token}); {
		case q.Call != nil && l.peer().Replica != 0:
			l.serve(ctx, &message.ControllerCall{ReplyTo: back, ControllerRequest: *q.Call})
		case q.Log && l.peer().Replica != 0:
			ctx.Send(l.o.Node.Broker(), &message.DescribeLog{ReplyTo: back, Group: q.Group})
		case to != nil && q.Group != wal.MetaGroup && l.peer().Replica != 0:
			ctx.Send(to, &message.DescribeReplica{ReplyTo: back})
		default:
			l.answer(&message.DescribeReplicaReply{Answered: message.Answered{Token: q.Token}, Reason: kerror.NotLeaderOrFollower})
		}
		return nil
	}
	var a described
	if json.Unmarshal(body, &a) != nil {
		return errMalformed
	}
	if to, ok := l.asked[a.Token]; ok {
		delete(l.asked, a.Token)
		if a.Result != nil {
			to.Send(ctx, &message.ControllerReply{Answered: message.Answered{Token: to.Token}, ControllerResult: *a.Result})
		} else if a.Log != nil {
			to.Send(ctx, &message.DescribeLogReply{Answered: message.Answered{Token: to.Token}, Log: a.Log})
		} else {
			to.Send(ctx, a.reply(to))
		}
	}
	return nil
}
