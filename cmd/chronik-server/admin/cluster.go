package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/autopilot/availability"
	"chronik/actors/autopilot/placement"
)

const (
	RequestTimeout      = 15 * time.Second // for one request, including retries
	NodeTimeout         = 4 * time.Second  // for a first response, to find out whether a node is reachable
	quorumLeaderTimeout = 5 * time.Second  // for the metadata log to have a leader; an election takes less
	MetaTopic           = "__cluster_metadata"
)

// View is the state of the cluster at one moment.
type View struct {
	ClusterID   string
	Controller  int32
	Nodes       []*NodeView // by id, including known nodes that are missing
	Controllers []*NodeView // the dedicated ones, which Nodes omits
	Parts       []*PartView // sorted by topic and partition
	Quorum      QuorumView
	States      map[int32]admincall.NodeState // empty if no node reports them
	outage      availability.Outage
	Planning    Planning // see LookAtPlanning
}

// NodeView is a node in a View.
type NodeView struct {
	ID            int32
	Addr, Rack    string
	Listed        bool   // whether the cluster's metadata contains it
	Why           string // why it does not respond; "" if it does
	Total, Usable int64  // size and free space of its disks in bytes; -1: unknown
}

func (n *NodeView) Reachable() bool { return n.Listed && n.Why == "" }

// PartView is a partition in a View.
type PartView struct {
	placement.PartitionID
	Internal                                   bool
	Leader                                     int32
	Replicas, InSync, Offline, Adding, Removes []int32
	Size                                       int64
	Measured                                   bool // whether a replica reported its size
}

// Target returns the replicas that the partition has, or will have after its reassignment.
func (p *PartView) Target() []int32 { return placement.Missing(p.Replicas, p.Removes) }

// QuorumView is the metadata quorum, or why it is unknown.
type QuorumView struct {
	Err       error
	Leader    int32
	Epoch     int32
	End       int64
	Voters    []QuorumMember
	Observers []QuorumMember
}

// QuorumMember is a voter or an observer.
type QuorumMember struct {
	ID  int32
	Lag int64
	Dir [16]byte
}

// Describe reads the whole state. It fails only if the cluster's metadata cannot be read; nodes that do not
// respond are marked as such.
func (svc *ClusterService) Describe(ctx context.Context) (*View, error) {
	v := &View{}
	if err := svc.loadTopics(ctx, v); err != nil {
		return nil, err
	}
	probe, cancel := context.WithTimeout(ctx, probeTimeout(ctx, RequestTimeout))
	defer cancel()
	err := loadReassignments(probe, svc.client.toCluster(), v, nil)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return nil, err
	}
	svc.loadDisks(ctx, v) // before the quorum: that request blocks later ones to the same node while the metadata log has no leader
	if i := slices.IndexFunc(v.Nodes, (*NodeView).Reachable); err != nil && i >= 0 {
		err = loadReassignments(ctx, svc.client.toNode(v.Nodes[i].ID), v, nil) // the controller hangs
	}
	if err != nil {
		return nil, err
	}
	svc.client.Nodes.loadStates(ctx, v)
	known := svc.LookAtQuorum(ctx, v)
	v.addControllers()
	for _, p := range v.Parts {
		known = append(known, p.Replicas...)
	}
	for _, id := range known {
		if v.Node(id) == nil {
			v.Nodes = append(v.Nodes, &NodeView{ID: id, Why: "unreachable from the other nodes", Total: -1, Usable: -1})
		}
	}
	slices.SortFunc(v.Nodes, func(a, b *NodeView) int { return cmp.Compare(a.ID, b.ID) })
	return v, ctx.Err() // after the deadline, every node seems unreachable
}

// probeTimeout returns the timeout for a request that may hang: limit, or half of ctx's remaining time if that is less. This
// leaves the caller time to report its other results.
func probeTimeout(ctx context.Context, limit time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(limit, (time.Until(deadline) / 2).Round(time.Millisecond))
	}
	return limit
}

func (v *View) Node(id int32) *NodeView {
	for _, nodes := range [][]*NodeView{v.Nodes, v.Controllers} {
		for _, n := range nodes {
			if n.ID == id {
				return n
			}
		}
	}
	return nil
}

func (v *View) Part(id placement.PartitionID) *PartView {
	at, ok := slices.BinarySearchFunc(v.Parts, id, func(p *PartView, id placement.PartitionID) int { return placement.Compare(p.PartitionID, id) })
	if !ok {
		return nil
	}
	return v.Parts[at]
}

// loadTopics reads the nodes, and the given topics or all.
func (svc *ClusterService) loadTopics(ctx context.Context, v *View, topics ...string) error {
	req := kmsg.NewPtrMetadataRequest()
	for _, t := range topics {
		rt := kmsg.NewMetadataRequestTopic()
		rt.Topic = &t
		req.Topics = append(req.Topics, rt)
	}
	r, err := req.RequestWith(ctx, svc.client.toCluster())
	if err != nil {
		return fmt.Errorf("cannot fetch cluster metadata: %w", err)
	}
	if r.ClusterID != nil {
		v.ClusterID = *r.ClusterID
	}
	v.Controller = r.ControllerID
	v.Nodes, v.Parts = nil, nil
	for _, b := range r.Brokers {
		n := &NodeView{ID: b.NodeID, Addr: net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), Listed: true, Total: -1, Usable: -1}
		if b.Rack != nil {
			n.Rack = *b.Rack
		}
		v.Nodes = append(v.Nodes, n)
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			v.Parts = append(v.Parts, &PartView{PartitionID: placement.PartitionID{Topic: *t.Topic, Index: p.Partition}, Internal: t.IsInternal, Leader: p.Leader,
				Replicas: p.Replicas, InSync: p.ISR, Offline: p.OfflineReplicas})
		}
	}
	slices.SortFunc(v.Parts, func(a, b *PartView) int { return placement.Compare(a.PartitionID, b.PartitionID) })
	return nil
}

// loadReassignments adds the reassignments under way, of the given partitions or of all.
func loadReassignments(ctx context.Context, to kmsg.Requestor, v *View, only map[string][]int32) error {
	moving, err := reassignmentsAt(ctx, to, only)
	for _, r := range moving {
		if x := v.Part(placement.PartitionID{Topic: r.Topic, Index: r.Partition}); x != nil {
			x.Replicas = r.Replicas
			x.Adding = r.Adding
			x.Removes = r.Removing
		}
	}
	return err
}

// LookAtQuorum adds the state of the metadata quorum. It returns the ids of all its members.
func (svc *ClusterService) LookAtQuorum(ctx context.Context, v *View) (known []int32) {
	timeout := probeTimeout(ctx, quorumLeaderTimeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	p, err := svc.describeQuorum(ctx)
	switch {
	case errors.Is(err, context.DeadlineExceeded) && svc.client.cutOff:
		err = errCutOff
	case errors.Is(err, context.DeadlineExceeded) && timeout < quorumLeaderTimeout: // too short to rule out an election
		err = fmt.Errorf("no leader answered within %v", timeout)
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("no leader, which needs a majority of the voters; if they are running, check the network; otherwise %s",
			availability.NoQuorum())
	}
	if err != nil {
		v.Quorum = QuorumView{Err: err, Leader: -1}
		return nil
	}
	members := func(list []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) (out []QuorumMember) {
		for _, m := range list {
			out = append(out, QuorumMember{m.ReplicaID, max(0, p.HighWatermark-m.LogEndOffset), m.ReplicaDirectoryID})
			known = append(known, m.ReplicaID)
		}
		slices.SortFunc(out, func(a, b QuorumMember) int { return cmp.Compare(a.ID, b.ID) })
		return out
	}
	v.Quorum = QuorumView{Leader: p.LeaderID, Epoch: p.LeaderEpoch, End: p.HighWatermark, Voters: members(p.CurrentVoters), Observers: members(p.Observers)}
	return known
}

// loadDisks asks all listed nodes at the same time for their log directories. This gives the size of
// disks and replicas, and shows which nodes respond.
func (svc *ClusterService) loadDisks(ctx context.Context, v *View) {
	var asked sync.WaitGroup
	timeout := probeTimeout(ctx, NodeTimeout)
	answers := make([]*kmsg.DescribeLogDirsResponse, len(v.Nodes))
	for i, n := range v.Nodes {
		if !n.Listed {
			continue
		}
		asked.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			r, err := svc.client.kafka.Broker(int(n.ID)).RetriableRequest(ctx, kmsg.NewPtrDescribeLogDirsRequest())
			if errors.Is(err, context.DeadlineExceeded) {
				err = fmt.Errorf("timed out after %v", timeout)
			}
			if err != nil {
				n.Why = "unreachable: " + err.Error()
				return
			}
			answers[i] = r.(*kmsg.DescribeLogDirsResponse)
		})
	}
	asked.Wait()
	for i, n := range v.Nodes {
		if answers[i] != nil {
			v.noteDisk(n, answers[i])
		}
	}
}

func (v *View) noteDisk(n *NodeView, r *kmsg.DescribeLogDirsResponse) {
	for _, d := range r.Dirs {
		if r.Version >= 4 && d.ErrorCode == 0 && d.TotalBytes >= 0 {
			n.Total, n.Usable = max(0, n.Total)+d.TotalBytes, max(0, n.Usable)+d.UsableBytes
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if x := v.Part(placement.PartitionID{Topic: t.Topic, Index: p.Partition}); x != nil {
					x.Size, x.Measured = max(x.Size, p.Size), true
				}
			}
		}
	}
}

// PlanNodes returns the nodes that may get replicas.
func (v *View) PlanNodes(but ...int32) (out []placement.Node) {
	for _, n := range v.Nodes {
		if n.Reachable() && !slices.Contains(but, n.ID) {
			out = append(out, placement.Node{ID: n.ID, Rack: n.Rack})
		}
	}
	return out
}

// MissingNodes returns the ids of the known nodes that do not respond.
func (v *View) MissingNodes() (out []string) {
	for _, n := range v.Nodes {
		if !n.Reachable() {
			out = append(out, fmt.Sprint(n.ID))
		}
	}
	return out
}

func (v *View) NodeIDs() string {
	var out []string
	for _, n := range v.Members() {
		out = append(out, fmt.Sprint(n.ID))
	}
	return strings.Join(out, ", ")
}

// LookAt reads the state of some partitions, including their reassignments.
func (svc *ClusterService) LookAt(ctx context.Context, ids []placement.PartitionID) (*View, error) {
	only := map[string][]int32{}
	for _, id := range ids {
		only[id.Topic] = append(only[id.Topic], id.Index)
	}
	v := &View{}
	if len(only) == 0 {
		return v, nil
	}
	if err := svc.loadTopics(ctx, v, slices.Sorted(maps.Keys(only))...); err != nil {
		return nil, err
	}
	return v, loadReassignments(ctx, svc.client.kafka, v, only)
}
