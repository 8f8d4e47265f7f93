package autopilot

import (
	"encoding/json"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/replicaload"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const tickEvery = time.Second

type ticked struct{}

type service struct {
	node     *actors.Node
	reporter *reporter
	outages  outages
	journal  *journal
	leader   *leader // nil unless this node leads the metadata log
}

// New returns the producer of a node's autopilot actor, which is to be spawned as Node.Autopilot.
func New(node *actors.Node) func() actor.Actor {
	s := &service{node: node, reporter: newReporter(), outages: outages{}, journal: newJournal(node)}
	return func() actor.Actor { return s }
}

// Receive implements actor.Actor.
func (s *service) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		if s.node.Loads != nil {
			s.scheduleTick(ctx.Self())
		}
	case *ticked:
		s.node.Loads.Take(s.reporter.record)
		s.reporter.tick()
		s.outages.tick(s.node.View)
		if s.leads() {
			s.leader.tick(ctx)
		}
		s.journal.followVoters(s.leader != nil)
		s.scheduleTick(ctx.Self())
	case *message.PeerAutopilot:
		switch f := decodeFrame(m.Body); {
		case f.Poll != nil:
			s.answer(ctx, m.From, f.Poll)
		case f.Report != nil && s.leads():
			s.leader.reported(ctx, m.From, f.Report)
		}
	case *message.MetaCommandReply:
		if s.leader != nil {
			s.leader.answered(m)
		}
	case *message.ControllerCall:
		m.Send(ctx, s.forwarded(m))
	case *message.DescribeAutopilot:
		out := &message.DescribeAutopilotReply{Answered: message.Answered{Token: m.Token}}
		switch {
		case !s.leads():
		case m.Page != nil:
			out.Page = page(s.node.View.Image(), s.leader.loads, m.Page.From)
		default:
			out.Status = s.leader.status()
		}
		m.Send(ctx, out)
	}
}

// forwarded answers a DescribeAutopilot that a broker has passed to this controller.
func (s *service) forwarded(m *message.ControllerCall) *message.ControllerReply {
	var r *message.PartitionPageRequest
	switch err := json.Unmarshal(m.Body, &r); {
	case err != nil:
		return m.Refusal(kerror.InvalidRequest, err.Error())
	case !s.leads():
		return m.Refusal(kerror.NotController, "the metadata leader has changed")
	case r != nil:
		return m.Reply(page(s.node.View.Image(), s.leader.loads, r.From))
	}
	return m.Reply(s.leader.status())
}

func (s *service) scheduleTick(self *actor.PID) {
	s.node.Env.Clock.After(tickEvery, func() { s.node.Runtime.System.Root.Send(self, &ticked{}) })
}

// leads reports whether this node leads the metadata log. Each term begins with fresh state.
func (s *service) leads() bool {
	l := s.node.View.Leader(wal.MetaGroup)
	leads := l.Leader == s.node.View.NodeID
	if s.leader != nil && (!leads || s.leader.term != l.Term) {
		s.leader = nil
		s.journal.publish(&findings{})
	}
	if leads && s.leader == nil {
		s.leader = newLeader(s.node, l.Term, s.outages, s.journal)
	}
	return leads
}

func (s *service) answer(ctx actor.Context, to wal.ReplicaID, p *poll) {
	n := s.node
	r := s.reporter.report(p)
	total, errTotal := n.Env.FS.Total(n.DataDir)
	free, errFree := n.Env.FS.Free(n.DataDir)
	if errTotal == nil && errFree == nil {
		r.Disk = replicaload.DiskSpace{Total: total, Free: max(free, 0)}
	}
	if n.View.DiskFull() {
		r.Disk.Free = 0
	}
	r.Diverged = n.Divergences.Names()
	send(ctx, n, to, frame{Report: r})
}

// send reports whether there is a link to the node.
func send(ctx actor.Context, n *actors.Node, to wal.ReplicaID, f frame) bool {
	pid := ctx.Self()
	if to != n.Self() {
		pid = n.Link(to)
	}
	if pid != nil {
		ctx.Send(pid, &message.PeerAutopilot{From: n.Self(), Body: mustMarshal(f)})
	}
	return pid != nil
}

// decodeFrame returns an empty frame for a malformed one.
func decodeFrame(body []byte) (f frame) {
	if json.Unmarshal(body, &f) != nil {
		return frame{}
	}
	return f
}

func mustMarshal(v any) []byte {
	body, err := json.Marshal(v)
	if err != nil {
		panic("BUG: an autopilot message does not encode: " + err.Error())
	}
	return body
}
