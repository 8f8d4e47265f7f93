package raftgroup

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/raftnode"
	"chronik/wal"
)

// pendingAppend is an append in flight to the WAL.
type pendingAppend struct {
	responses []*pb.Message
	last      wal.Position // its last entry; zero if it has none
	entries   []wal.Entry
	conf      wal.Index // index of the membership change whose commit it records; 0: none
}

func (g *Group) append(a *raftnode.Append) {
	p := pendingAppend{responses: a.Responses, entries: a.Entries}
	if n := len(a.Entries); n > 0 {
		p.last = wal.Position{Index: a.Entries[n-1].Index, Term: a.Entries[n-1].Term}
	}
	if !a.Write {
		switch {
		case len(g.writing) == 0:
			g.answer(p)
		case len(a.Responses) > 0: // send them after the newest append in flight
			last := &g.writing[len(g.writing)-1]
			last.responses = append(last.responses[:len(last.responses):len(last.responses)], a.Responses...)
		}
		return
	}
	g.writing = append(g.writing, p)
	g.token++
	g.ctx.Send(g.c.Node.WAL, &message.WriteLog{Owner: g.ctx.Self(), Incarnation: g.c.Incarnation, Token: g.token,
		Write: wal.Write{Group: g.c.Group, Entries: a.Entries, HardState: a.HardState, Reset: a.Reset}})
}

func (g *Group) writeDone(m *message.WriteDone) {
	if m.Incarnation != g.c.Incarnation || m.Token == 0 {
		return // from an earlier incarnation, or a write of the owner
	}
	if len(g.writing) == 0 {
		panic(fmt.Sprintf("BUG: %s: a write was answered that nobody waits for", g.c.Name))
	}
	p := g.writing[0]
	g.writing[0] = pendingAppend{}
	if len(g.writing) == 1 {
		g.writing = g.writing[:0]
	} else {
		g.writing = g.writing[1:]
	}
	g.rn.Locate(p.entries, m.At)
	g.answer(p)
	g.birthPending = false
	g.holdOffered()
	if !g.queued { // an acknowledgement gains nothing by waiting for more input
		g.flush()
	}
}

// noteConf writes the commit index at once, which is normally written with the next entries. A replica that
// starts without it would use the configuration before the change, whose members may be gone by then.
func (g *Group) noteConf(at wal.Index) {
	hs := g.rn.HardState()
	g.writing = append(g.writing, pendingAppend{conf: at})
	g.token++
	g.ctx.Send(g.c.Node.WAL, &message.WriteLog{Owner: g.ctx.Self(), Incarnation: g.c.Incarnation, Token: g.token,
		Write: wal.Write{Group: g.c.Group, HardState: &hs}})
}

// answer completes a durable append: it sends the Raft responses that waited for it, and tells the owner how far the log is
// durable.
func (g *Group) answer(p pendingAppend) {
	g.members.noted = max(g.members.noted, p.conf)
	for _, m := range g.rn.AppendDone(p.responses) {
		g.send(m)
	}
	if p.last.Index > 0 {
		if t, ok := g.rn.TermAt(p.last.Index); ok && t == p.last.Term {
			g.m.Durable(p.last.Index, p.last.Term)
		}
	}
}

// manyResponses is how many responses may wait for one write before probes are ignored.
const manyResponses = 8

// repeatsProbe reports whether an append would only add one more response to those that wait for the disk. A leader
// probes after each heartbeat, so on a stalled disk they would grow without bound.
func (g *Group) repeatsProbe(m *pb.Message) bool {
	n := len(g.writing)
	if n == 0 || len(g.writing[n-1].responses) < manyResponses || m.GetType() != pb.MsgApp {
		return false
	}
	if wal.Index(m.GetIndex()) > g.rn.Last() {
		return !g.rn.HasReady() // otherwise it may follow entries that Last does not show yet
	}
	end := wal.Index(m.GetIndex()) + wal.Index(len(m.Entries))
	sameTerm := wal.Term(m.GetTerm()) == g.role.Term
	return sameTerm && end <= g.rn.Last() && min(end, wal.Index(m.GetCommit())) <= g.rn.Committed()
}
