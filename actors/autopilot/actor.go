package autopilot

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/replicaload"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const tickEvery = time.Second

type service struct {
	node     *actors.Node
	box      *ask.Box
	reporter *reporter
	outages  outages
	journal  *journal
	leader   *leader // nil unless this node leads the metadata log
}

// New returns the factory of a node's autopilot actor, which is to be spawned as Node.Autopilot.
func New(node *actors.Node) func() actor.Actor {
	s := &service{node: node, box: node.NewBox(), reporter: newReporter(), outages: outages{}, journal: newJournal(node)}
	return func() actor.Actor { return s }
}

// Receive implements actor.Actor.
func (s *service) Receive(ctx actor.Context) {
	s.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *actor.Started:
		if s.node.Loads != nil {
			s.box.After(tickEvery, s.tick)
		}
	case *peerlink.Request:
		m.Serve(ctx, peerlink.PollLoads.With(s.answer), peerlink.AutopilotStatus.With(s.serveStatus),
			peerlink.AutopilotPartitions.With(s.servePage))
	}
}

var errNotLeader = extension.Errorf(kerror.NotController, "this node is not the metadata leader")

func (s *service) serveStatus(_ extension.None, reply func(message.AutopilotStatus, error)) {
	if !s.leads() {
		reply(message.AutopilotStatus{}, errNotLeader)
		return
	}
	reply(*s.leader.status(), nil)
}

func (s *service) servePage(r message.PartitionPageRequest, reply func(message.PartitionPage, error)) {
	if !s.leads() {
		reply(message.PartitionPage{}, errNotLeader)
		return
	}
	reply(*page(s.node.View.Image(), s.leader.loads, r.From), nil)
}

func (s *service) tick() {
	s.node.Loads.Take(s.reporter.record)
	s.reporter.tick()
	s.outages.tick(s.node.View)
	if s.leads() {
		s.leader.tick(s.box.Context())
	}
	s.journal.followVoters(s.leader != nil)
	s.box.After(tickEvery, s.tick)
}

// leads reports whether this node leads the metadata log. Each term begins with fresh state.
func (s *service) leads() bool {
	l := s.node.View.Leader(wal.MetaGroup)
	leads := l.Leader == s.node.View.NodeID
	if s.leader != nil && (!leads || s.leader.term != l.Term) {
		s.leader.box.Close()
		s.leader = nil
		s.journal.publish(&findings{})
	}
	if leads && s.leader == nil {
		s.leader = newLeader(s.node, s.box.Scope(), l.Term, s.outages, s.journal)
	}
	return leads
}

func (s *service) answer(p replicaload.Poll, reply func(*replicaload.Report, error)) {
	n := s.node
	r := s.reporter.report(&p)
	total, errTotal := n.Env.FS.Total(n.DataDir)
	free, errFree := n.Env.FS.Free(n.DataDir)
	if errTotal == nil && errFree == nil {
		r.Disk = replicaload.DiskSpace{Total: total, Free: max(free, 0)}
	}
	if n.View.DiskFull() {
		r.Disk.Free = 0
	}
	r.Diverged = n.Divergences.Names()
	reply(r, nil)
}
