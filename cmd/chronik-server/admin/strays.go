package admin

import (
	"context"
	"fmt"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// StrayTopic is a topic with replicas that the metadata neither list nor record as deleted.
type StrayTopic struct {
	Name     string  `json:"name"`
	ID       string  `json:"id"`
	Replicas int     `json:"replicas"`
	Nodes    []int32 `json:"nodes"`

	strays []message.Stray
	asked  []kafka.NodeID
}

// Strays returns the stray replicas on all running brokers.
func (svc *ReplicaService) Strays(ctx context.Context) ([]*StrayTopic, error) {
	up, err := svc.client.Nodes.IDs(ctx)
	if err != nil {
		return nil, err
	}
	asked := make([]kafka.NodeID, len(up))
	topics, byID := []*StrayTopic{}, map[kafka.TopicID]*StrayTopic{}
	for i, node := range up {
		asked[i] = kafka.NodeID(node)
		list, err := extension.Do(ctx, svc.client.toNode(node), admincall.ListStrays, extension.None{})
		if err != nil {
			return nil, fmt.Errorf("node %d: %w", node, err)
		}
		for _, r := range list.Strays {
			t := byID[r.TopicID]
			if t == nil {
				t = &StrayTopic{Name: r.Topic, ID: r.TopicID.String(), asked: asked}
				byID[r.TopicID] = t
				topics = append(topics, t)
			}
			t.strays = append(t.strays, r)
			t.Replicas++
			t.Nodes = slices.Compact(append(t.Nodes, node))
		}
	}
	return topics, nil
}

// StraysOf returns the stray replicas of the topic with a name or id.
func (svc *ReplicaService) StraysOf(ctx context.Context, topic string) (*StrayTopic, error) {
	all, err := svc.Strays(ctx)
	all = slices.DeleteFunc(all, func(t *StrayTopic) bool { return t.Name != topic && t.ID != topic })
	switch {
	case err != nil:
		return nil, err
	case len(all) == 0:
		return nil, fail(ErrNotFound, "no running node has a stray replica of %q; see %s", topic, remedy.ListStrays.With())
	case len(all) > 1:
		return nil, fail(ErrConflict, "%d topics had the name %q; use an id from %s", len(all), topic, remedy.ListStrays.With())
	}
	return all[0], nil
}

// AdoptStrays makes the replicas part of their topic, which is created under t.Name if it does not exist.
func (svc *ReplicaService) AdoptStrays(ctx context.Context, t *StrayTopic) error {
	return svc.resolveStrays(ctx, t, false)
}

// DeleteStrays records the deletion of the replicas' topic.
func (svc *ReplicaService) DeleteStrays(ctx context.Context, t *StrayTopic) error {
	return svc.resolveStrays(ctx, t, true)
}

func (svc *ReplicaService) resolveStrays(ctx context.Context, t *StrayTopic, discard bool) error {
	_, err := extension.Do(ctx, svc.client.toNode(t.Nodes[0]), admincall.ResolveStrays,
		message.ResolveStrays{Name: t.Name, Discard: discard, Strays: t.strays, Asked: t.asked})
	return err
}
