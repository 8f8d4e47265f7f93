package link

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/wal"
)

const (
	idleTick = 500 * time.Millisecond
	// busyTick applies while writes are paused.
	busyTick = 50 * time.Millisecond
)

// service is a node's link actor.
type service struct {
	*host
	// term is the term in which this node leads the metadata log, or 0.
	term     wal.Term
	seen     *cluster.Image // the latest image passed to the runners
	runners  map[string]*runner
	attempts attempts
	monitor  *monitor
	ticking  ask.Handle

	calls     int                   // admin calls under way
	probes    []*kafkaclient.Client // their connections
	creations []*creation           // the calls of LinkCreate among them
}

// New returns the producer of a node's link actor, which is to be spawned as Node.ClusterLinks.
func New(node *actors.Node) func() actor.Actor {
	s := &service{host: &host{node: node, box: node.NewBox()}, runners: map[string]*runner{}, monitor: newMonitor(node)}
	if network, ok := node.Env.Network.(env.MeteredNetwork); ok {
		s.responses = network.NewFrameMemory(node.Budget.Mirrors() / 4)
	}
	return func() actor.Actor { return s }
}

// Receive implements actor.Actor.
func (s *service) Receive(ctx actor.Context) {
	s.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *message.LinksChanged:
		s.tick()
	case *kafkaclient.Event:
		m.Run()
	case *peerlink.Request:
		m.Serve(ctx, peerlink.ClusterLinks.With(s.serve))
	case *actor.Stopping:
		s.ticking.Cancel()
		s.stopRunners()
		for _, c := range s.probes {
			c.Close()
		}
	}
}

func (s *service) tick() {
	s.ticking.Cancel()
	s.reconcile()
	next, runners := idleTick, s.sortedRunners()
	for _, r := range runners {
		if s.demotes(r.name) {
			continue
		}
		r.tick()
		if r.busy() {
			next = busyTick
		}
	}
	s.monitor.update(runners)
	if s.image().HasLinkWork() {
		s.ticking = s.box.After(next, s.tick)
	}
}

// reconcile ensures that the metadata leader has one runner per link, including deleted links whose topics remain. Each term
// begins with new runners.
func (s *service) reconcile() {
	var term wal.Term
	if l := s.node.View.Leader(wal.MetaGroup); l.Leader == s.node.View.NodeID {
		term = l.Term
	}
	if term != s.term {
		s.stopRunners()
		s.term, s.seen = term, nil
	}
	im := s.image()
	if term == 0 || im == s.seen {
		return
	}
	s.seen = im
	groups := map[string]topics{}
	for name := range im.Links {
		groups[name] = nil
	}
	for _, t := range im.Mirrors() {
		name := cmp.Or(t.Mirror.Link, t.Mirror.FormerLink)
		groups[name] = append(groups[name], t)
		s.attempts.observe(t.Mirror.Attempt)
	}
	for _, r := range s.sortedRunners() {
		if _, exists := groups[r.name]; !exists || !sameSettings(r.link, im.Links[r.name]) {
			r.close()
			delete(s.runners, r.name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		if s.runners[name] == nil {
			s.runners[name] = newRunner(s, name, im.Links[name])
		}
		s.runners[name].update(im.Links[name], groups[name])
	}
}

func sameSettings(a, b *cluster.ClusterLink) bool {
	return a == b || (a != nil && b != nil && a.Revision == b.Revision && a.SourceID == b.SourceID)
}

func (s *service) sortedRunners() []*runner {
	return slices.SortedFunc(maps.Values(s.runners), func(a, b *runner) int { return cmp.Compare(a.name, b.name) })
}

func (s *service) stopRunners() {
	for _, r := range s.sortedRunners() {
		r.close()
	}
	clear(s.runners)
}

// attempts allocates increasing values for cluster.Mirror.Attempt. They are based on the wall clock, so that they keep
// increasing after a restore.
type attempts struct{ last int64 }

func (a *attempts) observe(attempt int64) { a.last = max(a.last, attempt) }

func (a *attempts) next(h *host) int64 {
	a.last = max(a.last+1, int64(h.timestamp()))
	return a.last
}
