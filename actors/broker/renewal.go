package broker

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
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

// renewals has replicas that cannot start replaced by new ones.
type renewals struct {
	node     *actors.Node
	log      *slog.Logger
	commands *commands

	unusable map[wal.GroupID]*unusable
	renewing []wal.GroupID // those that the last command named
	renewal  uint64        // its token
}

// renew has a replica replaced by a new one.
func (rn *renewals) renew(g wal.GroupID, self wal.ReplicaID, name string) {
	if rn.unusable == nil {
		rn.unusable = map[wal.GroupID]*unusable{}
	}
	rn.unusable[g] = &unusable{self: self, name: name}
}

// tickRenewals asks the metadata leader for new replicas in place of those that cannot start.
func (rn *renewals) tickRenewals(ctx actor.Context, tick uint64) {
	if len(rn.unusable) == 0 || tick%renewEvery != 0 || rn.node.Metadata() == nil {
		return
	}
	im := rn.node.View.Image()
	var c message.Reassign
	rn.renewing = nil
	for _, g := range slices.Sorted(maps.Keys(rn.unusable)) {
		ref, ok := im.ByGroup[g]
		if !ok || ref.Partition.ReplicaOf(rn.node.Self()) != rn.unusable[g].self {
			delete(rn.unusable, g) // it was replaced, moved or deleted
			continue
		}
		x := message.ReassignPartition{Index: int32(ref.Partition.Index), Lost: rn.unusable[g].self}
		nodes, _ := ref.Partition.Aim()
		for _, id := range nodes {
			x.Replicas = append(x.Replicas, int32(id))
		}
		c.Topics = append(c.Topics, message.ReassignTopic{Name: ref.Topic.Name, Partitions: []message.ReassignPartition{x}})
		rn.renewing = append(rn.renewing, g)
	}
	if len(rn.renewing) == 0 {
		return
	}
	rn.renewal = rn.commands.nextToken()
	rn.commands.command(ctx, message.CmdReassign, &c, 4*time.Second)
}

// renewed logs, once each, which replicas cannot be replaced. It returns false if the reply is to another
// command.
func (rn *renewals) renewed(m *message.MetaCommandReply) bool {
	if m.Token != rn.renewal {
		return false
	}
	var res message.ReassignResults
	if m.Reason != kerror.None || json.Unmarshal(m.Body, &res) != nil || len(res.Partitions) != len(rn.renewing) {
		return true // there will be another attempt
	}
	for i, g := range rn.renewing {
		if u, r := rn.unusable[g], res.Partitions[i]; u != nil && r.Code != kerror.None && r.Message != u.said {
			u.said = r.Message
			rn.log.Error(fmt.Sprintf("cannot replace failed replica; restore a backup, or export it with %s; %s continues "+
				"from another replica", remedy.Export.With(rn.node.DataDir, u.name), remedy.PreviewElection.With()),
				"partition", u.name, "error", r.Message)
		}
	}
	return true
}
