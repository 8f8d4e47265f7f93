package raftgroup

import (
	"context"
	"fmt"

	"go.etcd.io/raft/v3"

	"chronik/raftnode"
	"chronik/wal"
)

// tell logs role changes for operators. The texts are stable.
func (g *Group) tell(was, now raftnode.Role) {
	if g.c.Group == wal.MetaGroup && (was.State != now.State || was.Term != now.Term) {
		g.c.Node.Env.Log.Info(fmt.Sprintf("ready() HAS_READY for %s: raft_state=%s, term=%d", g.c.Name, stateName(now.State), now.Term))
	}
	if now.Leader != 0 && now.Leader != g.leaderSeen {
		g.leaderSeen = now.Leader
		id := int32(now.Leader)
		im := g.c.Node.View.Image()
		if n := im.NodeByReplica(now.Leader); n != nil {
			id = int32(n.ID)
		}
		g.c.Node.Env.Log.Log(context.Background(), im.ByGroup[g.c.Group].Topic.LogLevel(),
			fmt.Sprintf("leader=%d for %s", id, g.c.Name), "term", now.Term)
	}
}

func stateName(s raft.StateType) string {
	switch s {
	case raft.StateLeader:
		return "Leader"
	case raft.StateCandidate:
		return "Candidate"
	case raft.StatePreCandidate:
		return "PreCandidate"
	default:
		return "Follower"
	}
}
