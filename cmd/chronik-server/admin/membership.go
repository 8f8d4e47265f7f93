package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FindUnregisterNode returns a node other than the one to remove, and whether it supports UnregisterBroker.
func (svc *NodeService) FindUnregisterNode(ctx context.Context, id int32) (at int32, served bool, err error) {
	v := &View{}
	lookup, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	if err := svc.client.Cluster.loadTopics(lookup, v); err != nil {
		return 0, false, err
	}
	// the controller first, as Kafka's own tools do
	slices.SortStableFunc(v.Nodes, func(a, b *NodeView) int {
		switch {
		case a.ID == v.Controller && b.ID != v.Controller:
			return -1
		case b.ID == v.Controller && a.ID != v.Controller:
			return 1
		}
		return 0
	})
	err = errors.New("no other node is reachable")
	for _, n := range v.Nodes {
		if n.ID == id {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "chronik-server", "1"
		var answer kmsg.Response
		answer, err = svc.client.kafka.Broker(int(n.ID)).RetriableRequest(ctx, req)
		cancel()
		if err == nil {
			a := answer.(*kmsg.ApiVersionsResponse)
			err = responseError(a.ErrorCode, nil)
			if err == nil {
				return n.ID, slices.ContainsFunc(a.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(kmsg.UnregisterBroker) }), nil
			}
		}
	}
	return 0, false, err
}

// RemoveVoter asks the node at to make a voter of the metadata quorum an observer.
func (svc *NodeService) RemoveVoter(ctx context.Context, at int32, voter QuorumMember) error {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = voter.ID, voter.Dir
	answer, err := svc.client.kafka.Broker(int(at)).RetriableRequest(ctx, req)
	if err != nil {
		return err
	}
	a := answer.(*kmsg.RemoveRaftVoterResponse)
	return responseError(a.ErrorCode, a.ErrorMessage)
}

// Unregister asks the node at to remove another node from the cluster.
func (svc *NodeService) Unregister(ctx context.Context, at, id int32) error {
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = id
	answer, err := svc.client.kafka.Broker(int(at)).RetriableRequest(ctx, req)
	if err != nil {
		return err
	}
	a := answer.(*kmsg.UnregisterBrokerResponse)
	if a.ErrorCode == kerr.BrokerIDNotRegistered.Code { // an earlier attempt succeeded, and only its response was lost
		return nil
	}
	return responseError(a.ErrorCode, a.ErrorMessage)
}
