package broker

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// renewEvery is the number of ticks after which replicas that cannot start are reported again.
const renewEvery = uint64(5 * time.Second / tickEvery)

// unusable is a replica that cannot start, since entries that it had are gone.
type unusable struct {
	self wal.ReplicaID
	name string // of its partition
	said string // why no other can take its place, as it was logged
}

// renew has a replica replaced by a new one.
func (b *Broker) renew(g wal.GroupID, self wal.ReplicaID, name string) {
	if b.unusable == nil {
		b.unusable = map[wal.GroupID]*unusable{}
	}
	b.unusable[g] = &unusable{self: self, name: name}
}

// tickRenewals asks the metadata leader for new replicas in place of those that cannot start.
func (b *Broker) tickRenewals(ctx actor.Context) {
	if len(b.unusable) == 0 || b.ticks%renewEvery != 0 || b.node.Metadata() == nil {
		return
	}
	im := b.node.View.Image()
	var c message.Reassign
	b.renewing = nil
	for _, g := range slices.Sorted(maps.Keys(b.unusable)) {
		ref, ok := im.ByGroup[g]
		if !ok || ref.Partition.ReplicaOf(b.node.Self()) != b.unusable[g].self {
			delete(b.unusable, g) // it was replaced, moved or deleted
			continue
		}
		x := message.ReassignPartition{Index: int32(ref.Partition.Index), Lost: b.unusable[g].self}
		nodes, _ := ref.Partition.Aim()
		for _, id := range nodes {
			x.Replicas = append(x.Replicas, int32(id))
		}
		c.Topics = append(c.Topics, message.ReassignTopic{Name: ref.Topic.Name, Partitions: []message.ReassignPartition{x}})
		b.renewing = append(b.renewing, g)
	}
	if len(b.renewing) == 0 {
		return
	}
	b.token++
	b.renewal = b.token
	b.command(ctx, message.CmdReassign, &c, 4*time.Second)
}

// renewed logs, once each, which replicas cannot be replaced. It returns false if the reply is to another
// command.
func (b *Broker) renewed(m *message.MetaCommandReply) bool {
	if m.Token != b.renewal {
		return false
	}
	var res message.ReassignResults
	if m.Reason != kerror.None || json.Unmarshal(m.Body, &res) != nil || len(res.Partitions) != len(b.renewing) {
		return true // there will be another attempt
	}
	for i, g := range b.renewing {
		if u, r := b.unusable[g], res.Partitions[i]; u != nil && r.Code != kerror.None && r.Message != u.said {
			u.said = r.Message
			b.log.Error("cannot replace failed replica; restore a backup, or export it with `chronik-server verify-log "+
				"DIR --dump TOPIC-P --json`; `chronik-server cluster unclean-election` continues from another replica",
				"partition", u.name, "error", r.Message)
		}
	}
	return true
}
