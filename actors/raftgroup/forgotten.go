package raftgroup

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/wal"
)

// hasForgotten stops the node and returns true if a leader's heartbeat has a commit index beyond the end of the log: this
// replica has acknowledged entries that it no longer has. Raft would panic. Votes may be lost, too, so the node must not
// continue. Heartbeats for a former replica of this node, which was moved away, do not count.
func (g *Group) hasForgotten(m *pb.Message) bool {
	if m.GetType() != pb.MsgHeartbeat || m.GetTo() != uint64(g.c.Self) || wal.Index(m.GetCommit()) <= g.rn.Last() {
		return false
	}
	what := fmt.Sprintf("%s has lost acknowledged data: for %s this node acknowledged entry %d, but its log ends at "+
		"%d. The directory was restored from a backup, or the disk lost synced writes",
		g.c.Node.DataDir, g.c.Name, m.GetCommit(), g.rn.Last())
	if g.c.Node.RolledBack != nil {
		g.c.Node.RolledBack(what)
	} else {
		g.c.Node.Env.Fatal("FATAL: " + what)
	}
	return true
}
