package clustercmd

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/autopilot/placement"
	"chronik/actors/message"
	"chronik/cmd/chronik-server/internal/command"
)

// pinsPerCall keeps a call within its size limit.
const pinsPerCall = 5000

// pinKeeper preserves the pin state of partitions. An explicit reassignment pins a partition, which excludes it from
// balancing; commands in which the planner chooses the nodes undo that. A nil pinKeeper leaves the new pins in place.
type pinKeeper struct {
	before  map[placement.PartitionID]message.PartitionStatus
	pending map[string][]int32
}

func newPinKeeper(r *command.Run) (*pinKeeper, error) {
	before, err := command.Query(r, r.Client.Replicas.AutopilotPartitions)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return nil, nil
	}
	return &pinKeeper{before, map[string][]int32{}}, err
}

func (k *pinKeeper) reassigned(id placement.PartitionID) {
	if k != nil && !k.before[id].Pinned {
		k.pending[id.Topic] = append(k.pending[id.Topic], id.Index)
	}
}

func (k *pinKeeper) release(r *command.Run) error {
	if k == nil {
		return nil
	}
	for topic, all := range k.pending {
		for some := range slices.Chunk(all, pinsPerCall) {
			_, err := command.Query(r, func(ctx context.Context) (int, error) {
				return r.Client.Replicas.Pin(ctx, topic, some, false)
			})
			if err != nil && !errors.Is(err, kerr.UnsupportedVersion) && !errors.Is(err, kerr.UnknownTopicOrPartition) {
				return err
			}
		}
		delete(k.pending, topic)
	}
	return nil
}
