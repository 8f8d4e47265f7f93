package metadata

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// quorum returns what this leader knows of the replicas of the metadata log.
func (m *Metadata) quorum() message.QuorumState {
	out := message.QuorumState{Leader: m.o.Node.View.NodeID, Epoch: kafka.LeaderEpoch(m.g.Role().Term), HighWatermark: int64(m.pos.Index) + 1}
	if old := m.conf.GetVotersOutgoing(); len(old) > 0 {
		out.Incoming = votersOf(&pb.ConfState{Voters: m.conf.GetVoters()})
		out.Outgoing = votersOf(&pb.ConfState{Voters: old})
	}
	now := kafka.Timestamp(m.now.UnixMilli())
	for _, p := range m.g.Node().Peers() {
		v := message.VoterState{Replica: p.ID, LogEnd: int64(p.Match) + 1, LastFetch: kafka.NoTimestamp, LastCaughtUp: kafka.NoTimestamp, Learner: p.Learner}
		if p.Active {
			v.LastFetch = now
			if p.Match >= m.pos.Index {
				v.LastCaughtUp = now
			}
		}
		out.Voters = append(out.Voters, v)
	}
	return out
}
