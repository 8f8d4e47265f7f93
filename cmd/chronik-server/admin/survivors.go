package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
)

// Stake describes the records that an unclean election of a partition would keep and lose. The loss is a lower bound,
// because only the lost replicas know where the log ended.
type Stake struct {
	// Start and End are the offsets of the replica that would be elected.
	Start int64 `json:"start_offset"`
	End   int64 `json:"end_offset"`
	// Consumed is the highest committed offset of the groups that could be read, so the log has reached it.
	Consumed int64 `json:"consumed_offset"`
}

// Kept describes the records that stay. s is nil if they are unknown.
func (s *Stake) Kept() string {
	if s == nil {
		return "unknown"
	}
	return fmt.Sprint(s.End - s.Start)
}

// Lost describes the offsets that are given up. s is nil if they are unknown.
func (s *Stake) Lost() string {
	switch {
	case s == nil:
		return "unknown"
	case s.Consumed > s.End:
		return fmt.Sprintf("at least %d, from offset %d", s.Consumed-s.End, s.End)
	}
	return fmt.Sprint("any from offset ", s.End)
}

// Stakes returns the Stake of each given leaderless partition. It omits a partition if a reachable replica does not report
// its log, as on a node of an earlier release.
func (svc *ReplicaService) Stakes(ctx context.Context, v *View, parts []*PartView) map[*PartView]*Stake {
	if len(parts) == 0 {
		return nil
	}
	logs, offsets := map[int32]map[TopicPartition]admincall.Survivor{}, svc.readableOffsets(ctx)
	out := map[*PartView]*Stake{}
	for _, p := range parts {
		var survivors []admincall.Survivor
		name, known := TopicPartition{p.Topic, p.Index}, true
		for _, node := range p.Replicas {
			if !v.Node(node).Reachable() {
				continue
			}
			if _, asked := logs[node]; !asked {
				logs[node] = svc.survivorsOn(ctx, node)
			}
			s, ok := logs[node][name]
			known = known && ok
			survivors = append(survivors, s)
		}
		if known {
			out[p] = stakeOf(name, survivors, offsets)
		}
	}
	return out
}

func stakeOf(name TopicPartition, survivors []admincall.Survivor, offsets groupOffsets) *Stake {
	s := &Stake{}
	if len(survivors) > 0 {
		best := slices.MaxFunc(survivors, func(a, b admincall.Survivor) int {
			return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
		})
		s.Start, s.End = best.Start, best.End
	}
	for _, group := range offsets {
		s.Consumed = max(s.Consumed, group[name].offset)
	}
	return s
}

// survivorsOn returns the log positions of a node's surviving replicas, or nil if the node does not answer.
func (svc *ReplicaService) survivorsOn(ctx context.Context, node int32) map[TopicPartition]admincall.Survivor {
	list, err := extension.Do(ctx, svc.client.toNodeBriefly(node), admincall.ListSurvivors, extension.None{})
	if err != nil {
		return nil
	}
	out := map[TopicPartition]admincall.Survivor{}
	for _, s := range list.Survivors {
		out[TopicPartition{s.Topic, s.Partition}] = s
	}
	return out
}

// readableOffsets returns the committed offsets of the groups that can be read. It waits only briefly, because their
// coordinators' partitions may be leaderless too.
func (svc *ReplicaService) readableOffsets(ctx context.Context) groupOffsets {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	groups, _ := svc.client.Groups.List(ctx)
	all := groupOffsets{}
	_ = inChunks(groups, func(chunk []Group) error {
		offsets, err := svc.client.Offsets.committedByGroup(ctx, chunk)
		maps.Copy(all, offsets)
		return err
	})
	return all
}
