package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Group summarizes a group.
type Group struct {
	Name string `json:"name"`
	// Type is classic, consumer, share or streams.
	Type string `json:"type"`
	// Protocol is the protocol type, such as consumer or connect. It is empty if offsets were only ever committed.
	Protocol    string `json:"protocol"`
	State       string `json:"state"`
	Coordinator int32  `json:"coordinator"`
}

// Member is a member of a group.
type Member struct {
	ID         string           `json:"id"`
	InstanceID string           `json:"instance_id"`
	ClientID   string           `json:"client_id"`
	Host       string           `json:"host"`
	Assignment []TopicPartition `json:"assignment"`
	// Topics are those that the member subscribes to by name.
	Topics []string `json:"-"`
}

// GroupDescription is a group with its members and lag.
type GroupDescription struct {
	Group
	Members []Member       `json:"members"`
	Offsets []PartitionLag `json:"offsets"`
	// Lag is the sum, and LagSeconds the maximum, over the partitions with an offset; -1 if any is unknown.
	Lag        int64   `json:"lag"`
	LagSeconds float64 `json:"lag_seconds"`
	// Waiting is the sum of PartitionLag.Waiting over all partitions.
	Waiting int64 `json:"waiting,omitempty"`
	// Stuck is nil unless dead letters cannot be written, or that is unknown.
	Stuck *StuckLetters `json:"stuck_letters,omitempty"`
	// Why is set by Explain.
	Why *Explanation `json:"why,omitempty"`
}

// IncompleteError is returned with a partial list when some nodes did not respond.
type IncompleteError struct {
	Nodes []int32
	Err   error
}

func (e *IncompleteError) Error() string {
	return fmt.Sprintf("the list is incomplete: no answer from nodes %v: %v", e.Nodes, e.Err)
}

func (e *IncompleteError) Unwrap() error { return e.Err }

// askNodes calls ask for every running node, and joins the results. The error may be an *IncompleteError.
func askNodes[T any](ctx context.Context, c *Client, ask func(node int32) ([]T, error)) (results []T, err error) {
	err = c.repeatAfterLoss(ctx, func() (err error) {
		results, err = askNodesOnce(ctx, c, ask)
		return err
	})
	return results, err
}

func askNodesOnce[T any](ctx context.Context, c *Client, ask func(node int32) ([]T, error)) ([]T, error) {
	nodes, err := c.adm.ListBrokers(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot fetch metadata: %w", err)
	}
	results, errs := make([][]T, len(nodes)), make([]error, len(nodes))
	parallel(len(nodes), len(nodes), func(i int) { results[i], errs[i] = ask(nodes[i].NodeID) })
	missing := &IncompleteError{Err: cmp.Or(errs...)}
	for i, err := range errs {
		if err != nil {
			missing.Nodes = append(missing.Nodes, nodes[i].NodeID)
		}
	}
	switch len(missing.Nodes) {
	case 0:
		return list(slices.Concat(results...)), nil
	case len(nodes):
		return nil, missing.Err
	}
	return list(slices.Concat(results...)), missing
}

func (svc *GroupService) askForList(ctx context.Context, node int32, req kmsg.ListGroupsRequest,
) (groups []kmsg.ListGroupsResponseGroup, err error) {
	err = retry(ctx, func() error {
		resp, err := req.RequestWith(ctx, svc.client.kafka.Broker(int(node)))
		if err != nil {
			return err
		}
		groups = resp.Groups
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return groups, err
}

func (svc *GroupService) listAt(ctx context.Context, node int32) (out []Group, err error) {
	groups, err := svc.askForList(ctx, node, kmsg.NewListGroupsRequest())
	for _, g := range groups {
		kind := cmp.Or(strings.ToLower(g.GroupType), "classic")
		out = append(out, Group{g.Group, kind, g.ProtocolType, g.GroupState, node})
	}
	return out, err
}

// List returns the groups of all types, sorted by name. With an *IncompleteError it returns those that it found.
func (svc *GroupService) List(ctx context.Context) ([]Group, error) {
	out, err := askNodes(ctx, svc.client, func(node int32) ([]Group, error) { return svc.listAt(ctx, node) })
	slices.SortFunc(out, func(a, b Group) int { return cmp.Compare(a.Name, b.Name) })
	return slices.CompactFunc(out, func(a, b Group) bool { return a.Name == b.Name }), err
}

func (c *Client) coordinator(ctx context.Context, group string) (int32, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKeys = []string{group}
	resp, err := req.RequestWith(ctx, c.kafka)
	if err != nil {
		return 0, err
	}
	if len(resp.Coordinators) == 0 {
		return resp.NodeID, responseError(resp.ErrorCode, resp.ErrorMessage)
	}
	found := resp.Coordinators[0]
	return found.NodeID, responseError(found.ErrorCode, found.ErrorMessage)
}

// Find returns the summary of one group. It uses ListGroups, the only API that reports a group's type.
func (svc *GroupService) Find(ctx context.Context, name string) (g Group, err error) {
	err = retry(ctx, func() error {
		node, err := svc.client.coordinator(ctx, name)
		if err != nil {
			return err
		}
		all, err := svc.listAt(ctx, node)
		if err != nil {
			return fail(kerr.CoordinatorNotAvailable, "its coordinator, node %d, does not answer: %v", node, err)
		}
		if i := slices.IndexFunc(all, func(g Group) bool { return g.Name == name }); i >= 0 {
			g = all[i]
			return nil
		}
		// The listing may come from a node that has just stopped being the coordinator.
		req := kmsg.NewPtrDescribeGroupsRequest()
		req.Groups = []string{name}
		resp, err := req.RequestWith(ctx, svc.client.kafka.Broker(int(node)))
		if err == nil && len(resp.Groups) == 1 && resp.Groups[0].ErrorCode != kerr.GroupIDNotFound.Code {
			err = responseError(resp.Groups[0].ErrorCode, resp.Groups[0].ErrorMessage)
		}
		return cmp.Or(err, fail(ErrNotFound, "group %q does not exist", name))
	})
	if err != nil && !errors.Is(err, ErrNotFound) {
		err = fmt.Errorf("cannot find group %q: %w", name, err)
	}
	return g, err
}

// Describe returns a group of any type.
func (svc *GroupService) Describe(ctx context.Context, name string) (*GroupDescription, error) {
	return svc.describe(ctx, name, true)
}

// DescribeOffsets is like Describe, but reads no records, so LagSeconds is unknown wherever there is lag.
func (svc *GroupService) DescribeOffsets(ctx context.Context, name string) (*GroupDescription, error) {
	return svc.describe(ctx, name, false)
}

func (svc *GroupService) describe(ctx context.Context, name string, readRecords bool) (*GroupDescription, error) {
	g, err := svc.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	d := &GroupDescription{Group: g}
	if d.Members, err = svc.members(ctx, g); err != nil {
		return nil, err
	}
	err = svc.client.Offsets.measureLag(ctx, d, readRecords)
	if err == nil && g.Type == "share" {
		d.Stuck = svc.client.DeadLetters.Stuck(ctx, name)
	}
	return d, err
}

func (svc *GroupService) members(ctx context.Context, g Group) (out []Member, err error) {
	describe := map[string]func(context.Context, string) ([]Member, error){
		"classic": svc.classicMembers, "consumer": svc.consumerMembers, "share": svc.shareMembers,
		"streams": svc.streamsMembers,
	}[g.Type]
	if describe == nil {
		return nil, fmt.Errorf("group %q has the unknown type %q", g.Name, g.Type)
	}
	err = svc.client.retryRead(ctx, func() (err error) {
		out, err = describe(ctx, g.Name)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot describe group %q: %w", g.Name, err)
	}
	slices.SortFunc(out, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return list(out), nil
}

func (svc *GroupService) classicMembers(ctx context.Context, name string) (out []Member, err error) {
	groups, err := svc.client.adm.DescribeGroups(ctx, name)
	for _, m := range groups[name].Members {
		var assigned kadm.TopicsSet
		if a, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range a.Topics {
				assigned.Add(t.Topic, t.Partitions...)
			}
		}
		member := Member{m.MemberID, deref(m.InstanceID), m.ClientID, m.ClientHost, partitionsOf(assigned), nil}
		if subscription, ok := m.Join.AsConsumer(); ok {
			member.Topics = subscription.Topics
		}
		out = append(out, member)
	}
	return out, cmp.Or(err, groups[name].Err)
}

func (svc *GroupService) consumerMembers(ctx context.Context, name string) (out []Member, err error) {
	groups, err := svc.client.adm.DescribeConsumerGroups(ctx, name)
	for _, m := range groups[name].Members {
		out = append(out, Member{m.MemberID, deref(m.InstanceID), m.ClientID, m.ClientHost, partitionsOf(m.Assignment), m.SubscribedTopics})
	}
	return out, cmp.Or(err, groups[name].Err)
}

func (svc *GroupService) shareMembers(ctx context.Context, name string) (out []Member, err error) {
	groups, err := svc.client.adm.DescribeShareGroups(ctx, name)
	for _, m := range groups[name].Members {
		out = append(out, Member{m.MemberID, "", m.ClientID, m.ClientHost, partitionsOf(m.Assignment), m.SubscribedTopicNames})
	}
	return out, cmp.Or(err, groups[name].Err)
}

// streamsMembers returns a streams group's members. Each one's assignment is the input partitions of its active tasks.
func (svc *GroupService) streamsMembers(ctx context.Context, name string) (out []Member, err error) {
	node, err := svc.client.coordinator(ctx, name)
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{name}
	resp, err := req.RequestWith(ctx, svc.client.kafka.Broker(int(node)))
	if err != nil {
		return nil, err
	}
	for _, g := range resp.Groups {
		if g.ErrorCode != 0 {
			return nil, explain(kerr.ErrorForCode(g.ErrorCode), deref(g.ErrorMessage))
		}
		inputs := map[string][]string{}
		for _, s := range cmp.Or(g.Topology, &kmsg.StreamsGroupDescribeResponseGroupTopology{}).Subtopologies {
			inputs[s.SubtopologyID] = s.SourceTopics
			for _, t := range s.RepartitionSourceTopics {
				inputs[s.SubtopologyID] = append(inputs[s.SubtopologyID], t.Topic)
			}
		}
		for _, m := range g.Members {
			var assigned kadm.TopicsSet
			for _, task := range m.Assignment.ActiveTasks {
				for _, topic := range inputs[task.SubtopologyID] {
					assigned.Add(topic, task.Partitions...)
				}
			}
			out = append(out, Member{m.MemberID, deref(m.InstanceID), m.ClientID, m.ClientHost, partitionsOf(assigned), nil})
		}
	}
	return out, nil
}

// CheckDelete returns an error if a group does not exist or has members.
func (svc *GroupService) CheckDelete(ctx context.Context, name string) error {
	g, err := svc.Find(ctx, name)
	if err != nil {
		return err
	}
	members, err := svc.members(ctx, g)
	if len(members) > 0 {
		return errActive(name)
	}
	return err
}

// Delete deletes a group without members, and its offsets.
func (svc *GroupService) Delete(ctx context.Context, name string) error {
	r, err := svc.client.adm.DeleteGroup(ctx, name)
	switch err = cmp.Or(err, explain(r.Err, r.ErrMessage)); {
	case errors.Is(err, kerr.GroupIDNotFound):
		return fail(ErrNotFound, "group %q does not exist", name)
	case errors.Is(err, kerr.NonEmptyGroup):
		return errActive(name)
	case err != nil:
		return fmt.Errorf("cannot delete group %q: %w", name, explain(err, r.ErrMessage))
	}
	return nil
}

func errActive(group string) error {
	return fail(ErrConflict, "group %q has members; stop its consumers first", group)
}
