package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/autopilot/placement"
	"chronik/actors/message"
	"chronik/protocol/extension"
)

// askController sends an idempotent call to the metadata leader.
func askController[Req, Resp any](ctx context.Context, c *Client, call *extension.Call[Req, Resp], req Req,
) (resp Resp, err error) {
	err = Retry(ctx, retryInterval, func() (bool, error) {
		node, err := c.controller(ctx)
		if err != nil {
			return kerr.IsRetriable(err), err
		}
		resp, err = extension.Do(ctx, c.toNode(node), call, req)
		_, answered := errors.AsType[*extension.Error](err)
		return (err != nil && !answered) || errors.Is(err, kerr.NotController) || errors.Is(err, kerr.RequestTimedOut), err
	})
	return resp, err
}

// Autopilot returns the autopilot's current activity and plans.
func (svc *ClusterService) Autopilot(ctx context.Context) (*message.AutopilotStatus, error) {
	s, err := askController(ctx, svc.client, admincall.AutopilotStatus, extension.None{})
	if err != nil {
		return nil, err
	}
	return &s, nil
}

// AutopilotPartitions returns the partitions that are pinned or have traffic.
func (svc *ReplicaService) AutopilotPartitions(ctx context.Context) (map[placement.PartitionID]message.PartitionStatus, error) {
	all := map[placement.PartitionID]message.PartitionStatus{}
	var req message.PartitionPageRequest
	for {
		page, err := askController(ctx, svc.client, admincall.AutopilotPartitions, req)
		if err != nil {
			return nil, err
		}
		for _, p := range page.Partitions {
			all[placement.PartitionID{Topic: p.Topic, Index: p.Index}] = p
		}
		if page.Next <= req.From {
			return all, nil
		}
		req.From = page.Next
	}
}

// Pin pins or releases some partitions of a topic, or all, and returns how many changed.
func (svc *ReplicaService) Pin(ctx context.Context, topic string, partitions []int32, pinned bool) (int, error) {
	res, err := askController(ctx, svc.client, admincall.Pin, message.Pin{Topic: topic, Partitions: partitions, Pinned: pinned})
	return res.Changed, err
}

// Remove starts or cancels the removal of nodes. Below feature level 4, the error is kerr.UnsupportedVersion.
func (svc *NodeService) Remove(ctx context.Context, r admincall.RemoveNodesRequest) error {
	_, err := askController(ctx, svc.client, admincall.RemoveNodes, r)
	return err
}
