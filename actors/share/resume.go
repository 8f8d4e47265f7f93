package share

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/share/window"
	"chronik/protocol/kerror"
)

// A share-partition runs only while members read it. If its leader fails with dead letters to write, and no member
// fetches from the new leader, the share coordinator asks that leader to start it.

const resumeEvery = 5 * time.Second

// resume (shard to manager to share-partition) starts a share-partition on its leader.
type resume struct{ key message.ShareKey }

// archiving reports whether a state has dead letters to write. f may be nil.
func (f *facts) archiving() bool {
	return f != nil && slices.ContainsFunc(f.batches, func(b window.Batch) bool { return b.State == window.Archiving })
}

func (s *shard) resumeLater() {
	if !s.resuming.Pending() {
		s.resuming = s.log.Scope.After(resumeEvery, s.resumeAll)
	}
}

func (s *shard) resumeAll() {
	var keys []message.ShareKey
	for k := range s.states {
		if s.state(k).archiving() {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, compareKeys)
	for _, k := range keys {
		s.log.Box.Context().Send(s.node.Shares, &resume{k})
		s.resumeLater()
	}
}

// resume starts a share-partition if this node leads it. Otherwise, with relay, it tells the leader.
func (m *manager) resume(ctx actor.Context, k message.ShareKey, relay bool) {
	im := m.node.View.Image()
	p := im.ByID[k.Topic].Partition(k.Index)
	if p == nil || !im.AtLeast(cluster.Level4) {
		return
	}
	switch n := im.Nodes[m.node.View.Leader(p.Group).Leader]; {
	case n == nil:
	case n.ID == m.node.View.NodeID:
		m.part(ctx, message.SharePart{ShareKey: k, Log: p.Group}, &resume{k}, func(kerror.Code) any { return nil },
			message.ReplyTo{})
	case relay:
		if link := m.node.Link(n.Replica); link != nil {
			ctx.Send(link, &message.PeerShare{Resume: &k})
		}
	}
}
