package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/autopilot/placement"
)

// FinalError marks an error as not retriable.
type FinalError struct{ Err error }

func (e FinalError) Error() string { return e.Err.Error() }

// Reassignment is a partition whose replicas are being moved.
type Reassignment struct {
	TopicPartition
	Replicas []int32 `json:"replicas"`
	Adding   []int32 `json:"adding"`
	Removing []int32 `json:"removing"`
}

// Reassignments returns the ongoing reassignments of the given partitions, or of all.
func (svc *ReplicaService) Reassignments(ctx context.Context, only map[string][]int32) ([]Reassignment, error) {
	return reassignmentsAt(ctx, svc.client.kafka, only)
}

func reassignmentsAt(ctx context.Context, to kmsg.Requestor, only map[string][]int32) ([]Reassignment, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = int32(RequestTimeout / time.Millisecond)
	for t, ps := range only {
		rt := kmsg.NewListPartitionReassignmentsRequestTopic()
		rt.Topic, rt.Partitions = t, ps
		req.Topics = append(req.Topics, rt)
	}
	r, err := req.RequestWith(ctx, to)
	if err == nil {
		err = responseError(r.ErrorCode, r.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list reassignments: %w", err)
	}
	all := []Reassignment{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			all = append(all, Reassignment{TopicPartition{t.Topic, p.Partition},
				list(p.Replicas), list(p.AddingReplicas), list(p.RemovingReplicas)})
		}
	}
	return all, nil
}

// Reassign requests changes and returns those that the cluster has accepted.
func (svc *ReplicaService) Reassign(ctx context.Context, changes []placement.Change) (took []placement.PartitionID, err error) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = int32(RequestTimeout / time.Millisecond)
	topics := map[string]*kmsg.AlterPartitionAssignmentsRequestTopic{}
	for _, c := range changes {
		t := topics[c.Topic]
		if t == nil {
			x := kmsg.NewAlterPartitionAssignmentsRequestTopic()
			x.Topic = c.Topic
			t, topics[c.Topic] = &x, &x
		}
		p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		p.Partition, p.Replicas = c.Index, c.To
		t.Partitions = append(t.Partitions, p)
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		req.Topics = append(req.Topics, *topics[name])
	}
	r, err := req.RequestWith(ctx, svc.client.kafka)
	if err == nil {
		err = responseError(r.ErrorCode, r.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot start reassignments: %w", err)
	}
	return acceptedChanges(r)
}

// acceptedChanges returns the accepted changes in a response. Those of deleted topics count as accepted, as there
// is nothing left to do.
func acceptedChanges(r *kmsg.AlterPartitionAssignmentsResponse) (took []placement.PartitionID, err error) {
	var refused, later []string
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := placement.PartitionID{Topic: t.Topic, Index: p.Partition}
			switch e := responseError(p.ErrorCode, p.ErrorMessage); {
			case e == nil, p.ErrorCode == kerr.UnknownTopicOrPartition.Code:
				took = append(took, id)
			case kerr.IsRetriable(kerr.ErrorForCode(p.ErrorCode)):
				later = append(later, fmt.Sprintf("%s: %v", id, e))
			default:
				refused = append(refused, fmt.Sprintf("%s: %v", id, e))
			}
		}
	}
	if len(refused) > 0 {
		return took, FinalError{fmt.Errorf("reassignment rejected: %s; if the cluster's nodes have changed, run the "+
			"command again", strings.Join(refused, "; "))}
	}
	if len(later) > 0 {
		return took, fmt.Errorf("reassignments not accepted yet: %s", strings.Join(later, "; "))
	}
	return took, nil
}

// ElectPreferred requests the election of preferred leaders, and records in left, for each partition, the reason to report
// if its leader does not change.
func (svc *ReplicaService) ElectPreferred(ctx context.Context, want map[placement.PartitionID]int32, left map[placement.PartitionID]string,
) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.TimeoutMillis = 5000
	topics := map[string][]int32{}
	for id := range want {
		left[id] = "no election yet"
		topics[id.Topic] = append(topics[id.Topic], id.Index)
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		t := kmsg.NewElectLeadersRequestTopic()
		t.Topic, t.Partitions = name, topics[name]
		req.Topics = append(req.Topics, t)
	}
	r, err := req.RequestWith(ctx, svc.client.kafka)
	if err == nil {
		err = responseError(r.ErrorCode, nil)
	}
	if err != nil {
		return fmt.Errorf("cannot elect leaders: %w", err)
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if e := responseError(p.ErrorCode, p.ErrorMessage); e != nil {
				left[placement.PartitionID{Topic: t.Topic, Index: p.Partition}] = e.Error()
			}
		}
	}
	return nil
}

// WithUnderWay adds to a plan the reassignments under way of the partitions that match. Plans are made as
// if these were done, so a repeated command has to wait for them.
func (v *View) WithUnderWay(plan []placement.Change, match func(*PartView) bool) []placement.Change {
	for _, p := range v.Parts {
		if len(p.Adding)+len(p.Removes) > 0 && match(p) && !slices.ContainsFunc(plan, func(c placement.Change) bool { return c.PartitionID == p.PartitionID }) {
			plan = append(plan, placement.Change{PartitionID: p.PartitionID, From: placement.Missing(p.Replicas, p.Adding), To: p.Target()})
		}
	}
	return plan
}

// UncleanTimeout is the timeout of an unclean election. It leaves a surviving replica time to abandon a segment copy from
// its lost leader.
const UncleanTimeout = time.Minute

// ElectUnclean elects each partition's best surviving replica as its leader, which may lose records. parts must be sorted.
// It returns the error of each partition, or nil.
func (svc *ReplicaService) ElectUnclean(ctx context.Context, parts []*PartView) (map[placement.PartitionID]error, error) {
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType, req.TimeoutMillis = 1, int32(UncleanTimeout/time.Millisecond)
	for _, p := range parts {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p.Index)
	}
	resp, err := req.RequestWith(ctx, svc.client.kafka)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("requesting the election: %w", err)
	}
	results := map[placement.PartitionID]error{}
	for _, p := range parts {
		results[p.PartitionID] = errors.New("the response has no result")
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			results[placement.PartitionID{Topic: t.Topic, Index: p.Partition}] = responseError(p.ErrorCode, p.ErrorMessage)
		}
	}
	return results, nil
}
