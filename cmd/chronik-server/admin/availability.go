package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/autopilot/availability"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// onAnyNode tries the nodes until one serves a call. During an upgrade, only some know it.
func onAnyNode[Req, Resp any](ctx context.Context, c *Client, call *extension.Call[Req, Resp], req Req) (Resp, error) {
	var resp Resp
	ids, err := c.Nodes.IDs(ctx)
	if err != nil {
		return resp, err
	}
	err = kerr.BrokerNotAvailable
	for _, id := range ids {
		resp, err = extension.Do(ctx, c.toNodeBriefly(id), call, req)
		if _, answered := errors.AsType[*extension.Error](err); err == nil ||
			(answered && !errors.Is(err, kerr.UnsupportedVersion)) {
			break
		}
	}
	return resp, err
}

// toNodeBriefly returns a requestor for one node whose timeout leaves time to try another node if this one hangs.
func (c *Client) toNodeBriefly(id int32) requestFunc {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout(ctx, RequestTimeout))
		defer cancel()
		return c.kafka.Broker(int(id)).Request(ctx, req)
	}
}

// CanStop asks whether every Raft group stays writable while the given nodes are stopped.
func (svc *NodeService) CanStop(ctx context.Context, nodes []int32) (availability.Verdict, error) {
	return svc.CanStopAccepting(ctx, nodes, nil)
}

// CanStopAccepting is CanStop with topics that may be unavailable meanwhile.
func (svc *NodeService) CanStopAccepting(ctx context.Context, nodes []int32, topics []string) (availability.Verdict, error) {
	req := admincall.CanStopRequest{Accept: topics}
	for _, id := range nodes {
		req.Nodes = append(req.Nodes, kafka.NodeID(id))
	}
	return onAnyNode(ctx, svc.client, admincall.CanStop, req)
}

// SetMaintenance begins or ends a node's maintenance.
func (svc *NodeService) SetMaintenance(ctx context.Context, node int32, on bool) error {
	return retry(ctx, func() error {
		_, err := onAnyNode(ctx, svc.client, admincall.Maintenance, admincall.MaintenanceRequest{Node: kafka.NodeID(node), On: on})
		return err
	})
}

// States returns the flags of the nodes, and what they lead.
func (svc *NodeService) States(ctx context.Context) (admincall.NodeStatesResponse, error) {
	return onAnyNode(ctx, svc.client, admincall.NodeStates, extension.None{})
}

// loadStates adds the node states and the outage advice to v, from the first reachable node that reports them.
func (svc *NodeService) loadStates(ctx context.Context, v *View) {
	for _, from := range v.Nodes {
		if !from.Reachable() {
			continue
		}
		if states, err := extension.Do(ctx, svc.client.toNodeBriefly(from.ID), admincall.NodeStates, extension.None{}); err == nil {
			v.States, v.outage = states.Nodes, states.Outage
			return
		}
	}
}

// Health is the result of `cluster health`.
type Health struct {
	Healthy       bool   `json:"healthy"`
	QuorumProblem string `json:"quorum_problem,omitempty"`
	Offline       int    `json:"offline_partitions"`
	// ExpiryProblem says why data expiry is paused. The cluster still serves, so it may be Healthy.
	ExpiryProblem string `json:"expiry_problem,omitempty"`
	// CutOff is set if the node is cut off from a working quorum. Offline is then only its own view.
	CutOff bool `json:"-"`
}

// Health checks that the metadata log and all partitions have a leader, and that the metadata leader is not outdated.
func (svc *ClusterService) Health(ctx context.Context) (*Health, error) {
	v := &View{}
	states, err := svc.client.Nodes.States(ctx)
	if errors.Is(err, kerr.UnsupportedVersion) {
		err = svc.loadTopics(ctx, v)
	}
	if err != nil {
		return nil, err
	}
	h := &Health{Offline: states.Offline, ExpiryProblem: states.ExpiryProblem}
	for _, p := range v.Parts {
		if p.Leader < 0 {
			h.Offline++
		}
	}
	svc.LookAtQuorum(ctx, v)
	switch {
	case v.Quorum.Err != nil:
		h.QuorumProblem = v.Quorum.Err.Error()
	case states.LeaderOutdated:
		h.QuorumProblem = "its leader is outdated; see `chronik-server cluster doctor`"
	}
	h.CutOff = errors.Is(v.Quorum.Err, errCutOff)
	h.Healthy = h.Offline == 0 && h.QuorumProblem == ""
	return h, nil
}
