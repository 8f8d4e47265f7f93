package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SetVoter gives a node a vote in the metadata quorum, or takes it away. It reports whether that was a change.
func (svc *NodeService) SetVoter(ctx context.Context, id int32, votes bool) (changed bool, err error) {
	state, err := svc.client.Cluster.describeQuorum(ctx)
	if err != nil {
		return false, fmt.Errorf("cannot describe the metadata quorum: %w", err)
	}
	all := slices.Concat(state.CurrentVoters, state.Observers)
	i := slices.IndexFunc(all, func(r kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool { return r.ReplicaID == id })
	switch voter := i < len(state.CurrentVoters); {
	case i < 0:
		return false, fail(ErrNotFound, "node %d is not a member of the cluster", id)
	case voter == votes:
		return false, nil
	case votes:
		err = svc.addVoter(ctx, id, all[i].ReplicaDirectoryID)
	default:
		err = svc.removeVoter(ctx, id, all[i].ReplicaDirectoryID)
	}
	if err != nil {
		return false, fmt.Errorf("cannot change the vote of node %d: %w", id, err)
	}
	return true, nil
}

func (svc *NodeService) addVoter(ctx context.Context, id int32, directory [16]byte) error {
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = id, directory
	req.TimeoutMillis, req.AckWhenCommitted = int32(requestTimeout/time.Millisecond), true
	resp, err := req.RequestWith(ctx, svc.client.toCluster())
	if err != nil {
		return err
	}
	return responseError(resp.ErrorCode, resp.ErrorMessage)
}

func (svc *NodeService) removeVoter(ctx context.Context, id int32, directory [16]byte) error {
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = id, directory
	resp, err := req.RequestWith(ctx, svc.client.toCluster())
	if err != nil {
		return err
	}
	return responseError(resp.ErrorCode, resp.ErrorMessage)
}
