package coordinator

import (
	"maps"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// Resign tells a shard that this node no longer leads its partition in the shard's epoch. The shard
// answers all open requests and stops.
type Resign struct{}

// Shards are the shards of a manager, which is their parent actor. Each leader epoch has its own shard;
// the replica refuses appends from older ones.
type Shards struct {
	node    *actors.Node
	kind    actors.Kind
	produce func(*actors.Node, *message.CoordinatorElected) func() actor.Actor
	refs    map[kafka.PartitionIndex]ref
}

type ref struct {
	pid   *actor.PID
	group wal.GroupID // a topic that was deleted and created again has new groups, whose epochs begin anew
	epoch kafka.LeaderEpoch
}

// NewShards returns an empty set of shards. produce returns the function that creates a shard's actor.
func NewShards(node *actors.Node, kind actors.Kind, produce func(*actors.Node, *message.CoordinatorElected) func() actor.Actor) *Shards {
	return &Shards{node: node, kind: kind, produce: produce, refs: map[kafka.PartitionIndex]ref{}}
}

// Elected starts or stops the shard of a partition. It ignores outdated messages.
func (s *Shards) Elected(ctx actor.Context, e *message.CoordinatorElected) {
	old, ok := s.refs[e.Partition]
	if ok && (e.Group < old.group || e.Group == old.group && (e.Epoch < old.epoch || e.Epoch == old.epoch && e.Leading)) {
		return
	}
	if ok {
		delete(s.refs, e.Partition)
		ctx.Send(old.pid, &Resign{})
	}
	if e.Leading {
		s.refs[e.Partition] = ref{ctx.Spawn(s.node.Runtime.Props(s.kind, s.produce(s.node, e))), e.Group, e.Epoch}
	}
}

// Of returns the shard of a partition, or nil if this node has none.
func (s *Shards) Of(p kafka.PartitionIndex) *actor.PID { return s.refs[p].pid }

// All returns the shards in the order of their partitions.
func (s *Shards) All() []*actor.PID {
	all := make([]*actor.PID, 0, len(s.refs))
	for _, p := range slices.Sorted(maps.Keys(s.refs)) {
		all = append(all, s.refs[p].pid)
	}
	return all
}
