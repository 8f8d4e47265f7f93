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
}

type described struct {
	Token         uint64       `json:"Token"`
	Reason        kerror.Code  `json:"Reason"`
	HighWatermark kafka.Offset `json:"HighWatermark"`
	LogStart      kafka.Offset `json:"LogStart"`

	Log *message.ReplicaLog `json:"Log,omitempty"`
}

func (d *described) reply(to message.ReplyTo) *message.DescribeReplicaReply {
	return &message.DescribeReplicaReply{Answered: message.Answered{Token: to.Token}, Reason: d.Reason, HighWatermark: d.HighWatermark, LogStart: d.LogStart}
}

var nobody = described{Reason: kerror.LeaderNotAvailable}

// ask sends a question to the peer. An older one does not understand it.
func (l *Link) ask(ctx actor.Context, m *message.DescribeAway) {
	if len(l.asked) == maxAsked {
		l.forget(ctx)
	}
	if !l.connected() || !l.peer().Describes {
		m.Send(ctx, nobody.reply(m.ReplyTo))
		return
	}
	if l.asked == nil {
		l.asked = map[uint64]message.ReplyTo{}
	}
	l.token++
	l.asked[l.token] = m.ReplyTo
	l.send([][]byte{encodeJSON(kindDescribe, describe{l.token, m.Group, m.Log})})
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
		l.send([][]byte{encodeJSON(kindDescribed, described{m.Token, m.Reason, m.HighWatermark, m.LogStart, nil})})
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
		if a.Log != nil {
			to.Send(ctx, &message.DescribeLogReply{Answered: message.Answered{Token: to.Token}, Log: a.Log})
		} else {
			to.Send(ctx, a.reply(to))
		}
	}
	return nil
}
