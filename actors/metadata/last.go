package metadata

import (
	"fmt"
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/raftnode"
	"chronik/wal"
)

// Membership is the cluster's membership according to one data directory.
type Membership struct {
	Nodes     []kafka.NodeID
	Voters    int    // the most voters of __meta in any configuration that may be in force
	Votes     bool   // whether this directory votes at the end of its log
	PeerAddr  string // where other nodes reach this directory's node; "" if unknown
	Dedicated bool   // whether some nodes are dedicated controllers
}

// LastMembers replays a directory's snapshot and log of __meta, including entries that may not be
// committed. If another node votes in any of these configurations, this directory alone does not
// tell what is committed.
func LastMembers(self wal.ReplicaID, snapshot []byte, log *wal.GroupState) (*Membership, error) {
	s, err := decodeSnapshot(snapshot)
	if err != nil {
		return nil, err
	}
	pos := wal.Position{Index: s.Index, Term: s.Term}
	// raftnode is only used to apply configuration changes.
	rn, err := raftnode.New(raftnode.Config{ID: self, Name: "__meta-0"}, raftnode.Start{Base: pos, Conf: s.conf(), Applied: pos.Index},
		func() ([]byte, wal.Position, *pb.ConfState, bool) { return nil, pos, nil, false })
	if err != nil {
		return nil, err
	}
	im, conf := draft(s.image()), s.conf()
	out := &Membership{}
	note := func(at wal.Index) {
		if log == nil || at >= log.HardState.Commit {
			out.Voters = max(out.Voters, len(votersOf(conf)))
		}
	}
	note(s.Index)
	var entries []wal.Entry
	if log != nil {
		entries = log.Entries
	}
	for i := range entries {
		e := &entries[i]
		if e.Index <= s.Index || e.Term < s.Term {
			continue
		}
		if e.Type != wal.EntryNormal {
			conf = rn.ApplyConfChange(*e)
		} else if err := again(im, e); err != nil {
			return nil, fmt.Errorf("entry %d of __meta-0: %w", e.Index, err)
		}
		note(e.Index)
	}
	out.Voters = max(out.Voters, len(votersOf(conf)))
	out.Votes = slices.Contains(votersOf(conf), self)
	out.Dedicated = im.HasControllers()
	out.Nodes = slices.Sorted(maps.Keys(im.Nodes))
	for _, n := range im.Nodes {
		if n.Replica == self {
			out.PeerAddr = n.PeerAddr
		}
	}
	return out, nil
}

func again(im *cluster.Image, e *wal.Entry) error {
	if len(e.Data) == 0 {
		return nil
	}
	x, err := decodeEntry(e.Data)
	if err != nil {
		return err
	}
	applyEntry(im, e, x)
	return nil
}
