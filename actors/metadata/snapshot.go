package metadata

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const snapshotVersion = 1

// snapshot is the image as of one index, with the configuration of __meta at that index.
type snapshot struct {
	FormatVersion int       `json:"FormatVersion"`
	Index         wal.Index `json:"Index"`
	Term          wal.Term  `json:"Term"`
	Voters        []uint64  `json:"Voters"`
	Learners      []uint64  `json:"Learners,omitempty"`
	// The rest of a joint configuration, as in Raft's ConfState.
	VotersOutgoing []uint64                     `json:"VotersOutgoing,omitempty"`
	LearnersNext   []uint64                     `json:"LearnersNext,omitempty"`
	AutoLeave      bool                         `json:"AutoLeave,omitempty"`
	ClusterID      string                       `json:"ClusterID"`
	Nodes          []*cluster.Node              `json:"Nodes"`
	Topics         []*cluster.Topic             `json:"Topics"`
	BrokerConfigs  map[string]map[string]string `json:"BrokerConfigs,omitempty"`
	GroupConfigs   map[string]map[string]string `json:"GroupConfigs,omitempty"`
	ClientMetrics  map[string]map[string]string `json:"ClientMetrics,omitempty"`
	ConfigCreators map[string]string            `json:"ConfigCreators,omitempty"`
	Levels         map[string]int16             `json:"Levels,omitempty"`
	LevelsEpoch    wal.Index                    `json:"LevelsEpoch,omitempty"`
	Retired        []wal.DirectoryID            `json:"Retired,omitempty"`
	NextGroup      wal.GroupID                  `json:"NextGroup"`
	NextReplica    wal.ReplicaID                `json:"NextReplica"`
	NextProducer   kafka.ProducerID             `json:"NextProducer"`
	Users          usersRecord                  `json:"Users,omitempty"`
	Security       *cluster.Security            `json:"Security,omitempty"`
	Access         *accessRecord                `json:"Access,omitempty"`

	DeletedNames map[string]wal.Index `json:"DeletedNames,omitempty"`

	RecoveredBelow wal.ReplicaID `json:"RecoveredBelow,omitempty"`

	Formation cluster.Formation `json:"Formation,omitzero"`
	ForcedOut cluster.ForcedOut `json:"ForcedOut,omitzero"`

	ConfigsUnchecked bool `json:"ConfigsUnchecked,omitempty"`

	History cluster.History `json:"History,omitempty"`

	Origin *cluster.Origin `json:"Origin,omitempty"`

	ObjectStore   *cluster.ObjectStore `json:"ObjectStore,omitempty"`
	DeletedTopics []string             `json:"DeletedTopics,omitempty"`
	Sessions      cluster.Sessions     `json:"Sessions,omitempty"`

	Links        []*cluster.ClusterLink `json:"Links,omitempty"`
	ProducerSkip cluster.ProducerSkip   `json:"ProducerSkip,omitzero"`

	FormerSources []cluster.FormerSource `json:"FormerSources,omitempty"`
	Revocations   cluster.Revocations    `json:"Revocations,omitempty"`

	Tables []*cluster.Table `json:"Tables,omitempty"`

	AppliedFiles cluster.AppliedFiles   `json:"AppliedFiles,omitzero"`
	Outside      cluster.OutsideCatalog `json:"Outside,omitzero"`

	OffsetResets cluster.OffsetResets `json:"OffsetResets,omitempty"`
	// ExpiredUnread needs feature level 8.
	ExpiredUnread cluster.ExpiredUnread `json:"ExpiredUnread,omitempty"`

	TokenGroups bool `json:"TokenGroups,omitempty"`

	Evictions []cluster.Eviction `json:"Evictions,omitempty"`
}

// conf returns the configuration of __meta at the snapshot.
func (s *snapshot) conf() *pb.ConfState {
	c := &pb.ConfState{Voters: s.Voters, Learners: s.Learners, VotersOutgoing: s.VotersOutgoing, LearnersNext: s.LearnersNext}
	if s.AutoLeave {
		c.AutoLeave = &s.AutoLeave
	}
	return c
}

func makeSnapshot(im *cluster.Image, pos wal.Position, conf *pb.ConfState) *snapshot {
	s := &snapshot{FormatVersion: snapshotVersion, Index: pos.Index, Term: pos.Term, ClusterID: im.ClusterID,
		Voters: conf.GetVoters(), Learners: conf.GetLearners(), VotersOutgoing: conf.GetVotersOutgoing(), LearnersNext: conf.GetLearnersNext(), AutoLeave: conf.GetAutoLeave(),
		BrokerConfigs: im.BrokerConfigs, GroupConfigs: im.GroupConfigs, ClientMetrics: im.ClientMetrics, Levels: im.Levels, LevelsEpoch: im.LevelsEpoch, Retired: im.Retired, NextGroup: im.NextGroup, NextReplica: im.NextReplica, NextProducer: im.NextProducer}
	s.ConfigCreators, s.Sessions = im.ConfigCreators, im.Sessions
	s.Links, s.ProducerSkip = im.SortedLinks(), im.ProducerSkip
	s.FormerSources, s.Tables = im.FormerSources, im.SortedTables()
	s.Access, s.Users = accessOf(im), im.Users.All()
	s.RecoveredBelow, s.Origin = im.RecoveredBelow, im.Origin
	s.History, s.ForcedOut = im.History, im.ForcedOut
	s.ConfigsUnchecked = im.ConfigsUnchecked
	s.AppliedFiles = im.AppliedFiles
	s.Revocations = im.Revocations
	s.Evictions = im.Evictions
	s.OffsetResets = im.OffsetResets
	s.ExpiredUnread = im.ExpiredUnread
	s.Outside = im.Outside
	s.TokenGroups = im.TokenGroups
	s.Security, s.Formation = im.Security, im.Formation
	s.ObjectStore, s.DeletedTopics = im.ObjectStore, storedDeletedTopics(im)
	for _, n := range im.Nodes {
		s.Nodes = append(s.Nodes, n)
	}
	sort.Slice(s.Nodes, func(i, j int) bool { return s.Nodes[i].ID < s.Nodes[j].ID })
	for _, t := range im.HeldTopics() {
		s.Topics = append(s.Topics, t)
	}
	s.DeletedNames = storedDeletedNames(im)
	sort.Slice(s.Topics, func(i, j int) bool { return s.Topics[i].Name < s.Topics[j].Name })
	return s
}

func (s *snapshot) encode() []byte { return indented(s) }

func indented[T any](v T) []byte {
	b, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		panic("BUG: a metadata snapshot does not encode: " + err.Error())
	}
	return append(b, '\n')
}

func decodeSnapshot(b []byte) (*snapshot, error) {
	s := &snapshot{}
	if err := json.Unmarshal(b, s); err != nil {
		return nil, fmt.Errorf("metadata snapshot: %w", err)
	}
	if s.FormatVersion != snapshotVersion {
		return nil, fmt.Errorf("metadata snapshot: %w %d", wal.ErrUnknownVersion, s.FormatVersion)
	}
	for _, n := range s.Nodes {
		if n == nil {
			return nil, errors.New("metadata snapshot: empty node entry")
		}
	}
	for _, t := range s.Topics {
		if t == nil || len(t.Partitions) == 0 || slices.Contains(t.Partitions, nil) {
			return nil, errors.New("metadata snapshot: topic without partitions")
		}
	}
	if slices.Contains(s.Links, nil) {
		return nil, errors.New("metadata snapshot: empty link entry")
	}
	if slices.Contains(s.Tables, nil) {
		return nil, errors.New("metadata snapshot: empty table entry")
	}
	return s, s.served()
}

func (s *snapshot) image() *cluster.Image {
	im := emptyImage()
	im.Index, im.ClusterID = s.Index, s.ClusterID
	for _, n := range s.Nodes {
		im.Nodes[n.ID] = n
	}
	for _, t := range s.Topics {
		putTopic(im, t)
	}
	for k, v := range s.BrokerConfigs {
		im.BrokerConfigs[k] = v
	}
	for k, v := range s.GroupConfigs {
		im.GroupConfigs[k] = v
	}
	im.ConfigCreators, im.Sessions = s.ConfigCreators, s.Sessions
	im.DeletedNames, im.ProducerSkip = s.DeletedNames, s.ProducerSkip
	im.FormerSources = s.FormerSources
	im.Revocations = s.Revocations
	for _, l := range s.Links {
		applyLink(im, &linkRecord{Name: l.Name, Link: l})
	}
	applyTables(im, &tablesRecord{Set: s.Tables})
	maps.Copy(im.ClientMetrics, s.ClientMetrics)
	maps.Copy(im.Levels, s.Levels)
	im.LevelsEpoch, im.RecoveredBelow = s.LevelsEpoch, s.RecoveredBelow
	im.History, im.ForcedOut = s.History, s.ForcedOut
	im.ConfigsUnchecked = s.ConfigsUnchecked
	im.AppliedFiles = s.AppliedFiles
	im.Evictions = s.Evictions
	im.OffsetResets = s.OffsetResets
	im.ExpiredUnread = s.ExpiredUnread
	im.Outside = s.Outside
	applyAccess(im, s.Access)
	im.TokenGroups = s.TokenGroups
	im.UpdateTokenGroups() // the first nodes have no records
	applyUsers(im, s.Users)
	im.ObjectStore, im.DeletedTopics = s.ObjectStore, s.DeletedTopics
	im.Security, im.Origin, im.Formation = s.Security, s.Origin, s.Formation
	im.NextGroup, im.NextReplica, im.NextProducer = s.NextGroup, s.NextReplica, s.NextProducer
	im.MetaVoters, im.Retired = votersOf(s.conf()), s.Retired
	return im
}

// votersOf returns the voters of a configuration; if it is joint, those of both halves.
func votersOf(c *pb.ConfState) (out []wal.ReplicaID) {
	for _, v := range slices.Concat(c.GetVoters(), c.GetVotersOutgoing()) {
		if !slices.Contains(out, wal.ReplicaID(v)) {
			out = append(out, wal.ReplicaID(v))
		}
	}
	slices.Sort(out)
	return out
}

// birthPosition is where the metadata log of a new cluster begins: the first snapshot stands for entry 1 of
// term 1.
var birthPosition = wal.Position{Index: 1, Term: 1}

// InitialSnapshot returns the first snapshot of a new cluster: its id and its first nodes, which vote in __meta
// unless they never do. Each of them stores the same bytes before it starts Raft.
func InitialSnapshot(clusterID string, nodes []*cluster.Node) []byte {
	im := emptyImage()
	im.ClusterID, im.Levels = clusterID, firstLevels(nodes)
	var voters, learners []uint64
	for _, n := range nodes {
		im.Nodes[n.ID] = n.At(im)
		im.NextReplica = max(im.NextReplica, n.Replica+1)
		if n.Vote == cluster.VoteNever {
			learners = append(learners, uint64(n.Replica))
		} else {
			voters = append(voters, uint64(n.Replica))
		}
	}
	if im.AtLeast(cluster.Level4) {
		im.Formation = cluster.Formation{Level: im.FeatureLevel(), Voters: len(voters)}
	}
	im.AppliedFiles.Complete = im.AtLeast(cluster.Level6)
	sort.Slice(voters, func(i, j int) bool { return voters[i] < voters[j] })
	return makeSnapshot(im, birthPosition, &pb.ConfState{Voters: voters, Learners: learners}).encode()
}

// Summary says who forms a cluster, and where its metadata log continues.
type Summary struct {
	ClusterID string
	Nodes     []*cluster.Node
	Voters    []wal.ReplicaID
	Position  wal.Position
	Origin    *cluster.Origin
}

// Peek returns the summary of an encoded snapshot.
func Peek(b []byte) (*Summary, error) {
	s, err := decodeSnapshot(b)
	if err != nil {
		return nil, err
	}
	at := wal.Position{Index: s.Index, Term: s.Term}
	return &Summary{s.ClusterID, s.Nodes, s.image().MetaVoters, at, s.Origin}, nil
}
