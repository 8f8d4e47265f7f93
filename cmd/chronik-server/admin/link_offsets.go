package admin

import (
	"context"
	"errors"
	"maps"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
)

// PlanOffsetCopy plans to copy a group's committed offsets in the link's topics from the cluster from to this one.
// OffsetService.Reset applies the plan. link must have been described with all its partitions.
func (svc *LinkService) PlanOffsetCopy(ctx context.Context, from *Client, link *admincall.LinkInfo, group string,
) (*ResetPlan, error) {
	g, err := from.Groups.Find(ctx, group)
	if err != nil {
		return nil, err
	}
	members, err := from.Groups.members(ctx, g)
	if err != nil {
		return nil, err
	}
	if len(members) > 0 {
		return nil, errActive(group)
	}
	offsets, err := from.Offsets.committed(ctx, g)
	if err != nil {
		return nil, err
	}
	topics, err := sharedOffsets(link, offsets)
	if err != nil {
		return nil, err
	}
	if len(topics) == 0 {
		return nil, fail(ErrConflict, "group %q has no offsets in the topics of link %s", group, link.Name)
	}
	plan, err := svc.client.Offsets.PlanReset(ctx, group, topics, End())
	if err != nil {
		return nil, err
	}
	if !plan.Exists {
		plan.Type = g.Type
	}
	for i, x := range plan.Changes {
		offset := offsets[x.TopicPartition].offset
		if offset > x.EndOffset {
			return nil, fail(ErrConflict, "group %q is at offset %d of %s, but the copy ends at %d; wait until the link "+
				"has caught up", group, offset, x.TopicPartition, x.EndOffset)
		}
		plan.Changes[i].New = offset
	}
	return plan, plan.Check()
}

// sharedOffsets returns the link's partitions that have a committed offset. It fails if such an offset may refer to
// different records on the two clusters.
func sharedOffsets(link *admincall.LinkInfo, offsets map[TopicPartition]committed) (map[string][]int32, error) {
	topics := map[string][]int32{}
	for _, p := range slices.SortedFunc(maps.Keys(offsets), TopicPartition.compare) {
		i := slices.IndexFunc(link.Topics, func(t admincall.LinkTopicInfo) bool { return t.Name == p.Topic })
		if i < 0 || offsets[p].offset < 0 || link.Topics[i].DivergedFrom != "" || link.Topics[i].State == cluster.Orphaned {
			continue
		}
		t := &link.Topics[i]
		switch info := partitionInfo(t, p.Partition); {
		case info.Stopped:
			return nil, fail(ErrConflict, "the mirror of %s is stopped, so its offsets may differ from the source's: %s",
				p, info.Problem)
		case t.State == cluster.Fenced:
			return nil, fail(ErrConflict, "topic %s is fenced, and may have diverged from the other cluster's; wait until "+
				"it is mirrored", t.Name)
		case promoted(t) && offsets[p].offset > int64(info.End):
			return nil, fail(ErrConflict, "offset %d of %s is beyond its promotion, so the other cluster may not have "+
				"the same records; use --topics to leave the topic out", offsets[p].offset, p)
		}
		topics[p.Topic] = append(topics[p.Topic], p.Partition)
	}
	return topics, nil
}

func promoted(t *admincall.LinkTopicInfo) bool {
	return t.State == cluster.Promoting || t.State == cluster.Promoted
}

// partitionInfo returns the link status of a partition. End is -1 if t does not list the partition.
func partitionInfo(t *admincall.LinkTopicInfo, index int32) admincall.LinkPartitionInfo {
	for _, p := range t.Partitions {
		if p.Partition == index {
			return p
		}
	}
	return admincall.LinkPartitionInfo{Partition: index, End: -1}
}

// CheckID fails unless the bootstrap servers and the addresses that they advertise lead to the cluster with the given id.
func (svc *ClusterService) CheckID(ctx context.Context, id string) error {
	probe, cancel := context.WithTimeout(ctx, NodeTimeout)
	defer cancel()
	ids, errs := svc.client.SeedClusters(probe)
	if !slices.Contains(errs, nil) {
		return errors.Join(errs...)
	}
	other, err := svc.client.ForeignCluster(ctx, id)
	for i, found := range ids {
		if errs[i] == nil && found != id {
			other = found
		}
	}
	if other != "" {
		return fail(ErrConflict, "its address leads to cluster %s instead of %s", other, id)
	}
	return err
}
