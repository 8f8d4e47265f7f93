package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/autopilot/placement"
	"chronik/actors/message"
	"chronik/protocol/config"
)

const (
	minInSyncConfig  = "min.insync.replicas"
	topicsPerRequest = 1000
)

// Planning holds the inputs for a placement plan that ClusterService.Describe does not load.
type Planning struct {
	// These are empty if the nodes have no autopilot, or the metadata log has no leader.
	nodes      []message.NodeStatus
	partitions map[placement.PartitionID]message.PartitionStatus

	// These lack the topics whose configs the user may not read.
	MinInSync   map[string]int
	leaderRacks map[string][]string
}

// LookAtPlanning fills v.Planning.
func (svc *ClusterService) LookAtPlanning(ctx context.Context, v *View) error {
	if err := svc.loadPlacementConfigs(ctx, v); err != nil {
		return fmt.Errorf("cannot read topic configs: %w", err)
	}
	if v.Quorum.Err != nil {
		return nil
	}
	status, err := svc.Autopilot(ctx)
	if err == nil {
		v.Planning.nodes = status.Nodes
		v.Planning.partitions, err = svc.client.Replicas.AutopilotPartitions(ctx)
	}
	if err != nil && !errors.Is(err, kerr.UnsupportedVersion) {
		return fmt.Errorf("cannot read the load of the nodes: %w", err)
	}
	return nil
}

func (svc *ClusterService) loadPlacementConfigs(ctx context.Context, v *View) error {
	v.Planning.MinInSync, v.Planning.leaderRacks = map[string]int{}, map[string][]string{}
	var topics []kmsg.DescribeConfigsRequestResource
	for _, p := range v.Parts {
		if p.Index == 0 {
			topics = append(topics, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic,
				ResourceName: p.Topic, ConfigNames: []string{minInSyncConfig, config.PreferredLeaderRacks}})
		}
	}
	for some := range slices.Chunk(topics, topicsPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Resources = some
		resp, err := req.RequestWith(ctx, svc.client.toCluster())
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			values := map[string]string{}
			for _, x := range r.Configs {
				values[x.Name] = deref(x.Value)
			}
			if n, err := strconv.Atoi(values[minInSyncConfig]); err == nil {
				v.Planning.MinInSync[r.ResourceName] = n
			}
			v.Planning.leaderRacks[r.ResourceName] = config.LeaderRacks(values)
		}
	}
	return nil
}

// PlanNode returns a node as the planner sees it.
func (v *View) PlanNode(n *NodeView) placement.Node {
	out := placement.Node{ID: n.ID, Rack: n.Rack, Disk: placement.Disk{Total: n.Total, Free: n.Usable}}
	if !n.Reachable() {
		out.State = placement.Down
	}
	for _, s := range v.Planning.nodes {
		if s.ID == n.ID {
			out.Rack, out.MaxReplicas = s.Rack, s.MaxReplicas
			out.Maintenance = s.Maintenance
			out.Removing = s.Removing
			out.Cordoned = s.Cordoned || s.ControllerOnly
		}
	}
	return out
}

// Snapshot returns the planner's input. Nothing is pinned: an operator's command also moves explicit assignments.
func (v *View) Snapshot() placement.Cluster {
	c := placement.Cluster{LeaderRacks: v.Planning.leaderRacks}
	for _, n := range v.Nodes {
		c.Nodes = append(c.Nodes, v.PlanNode(n))
	}
	for _, p := range v.Parts {
		part := placement.Placed{PartitionID: p.PartitionID, Leader: p.Leader, InSync: p.InSync,
			Replicas: placement.Missing(p.Replicas, p.Adding), Measured: p.Measured, Bytes: p.Size,
			Traffic: v.Planning.partitions[p.PartitionID].Traffic, Peak: v.Planning.partitions[p.PartitionID].Peak}
		if len(p.Adding)+len(p.Removes) > 0 {
			part.Target = p.Target()
		}
		c.Partitions = append(c.Partitions, part)
	}
	return c
}
