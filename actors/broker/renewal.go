package broker

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"chronik/actors"
	"chronik/actors/ask"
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
	node *actors.Node
	log  *slog.Logger
	box  *ask.Box

	unusable map[wal.GroupID]*unusable
}

// renew has a replica replaced by a new one.
func (rn *renewals) renew(g wal.GroupID, self wal.ReplicaID, name string) {
	if rn.unusable == nil {
		rn.unusable = map[wal.GroupID]*unusable{}
	}
	rn.unusable[g] = &unusable{self: self, name: name}
}

// tickRenewals asks the metadata leader for new replicas in place of those that cannot start.
func (rn *renewals) tickRenewals(tick uint64) {
	if len(rn.unusable) == 0 || tick%renewEvery != 0 || rn.node.Metadata() == nil {
		return
	}
	im := rn.node.View.Image()
	var c message.Reassign
	var named []wal.GroupID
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
		named = append(named, g)
	}
	if len(named) == 0 {
		return
	}
	ask.Propose(rn.box, message.CmdReassign, &c, 4*time.Second, func(body json.RawMessage, err error) {
		if err == nil {
			rn.renewed(named, body)
		}
	})
}

// renewed logs, once each, which replicas cannot be replaced.
func (rn *renewals) renewed(named []wal.GroupID, body json.RawMessage) {
	var res message.ReassignResults
	if json.Unmarshal(body, &res) != nil || len(res.Partitions) != len(named) {
		return // there will be another attempt
	}
	for i, g := range named {
		if u, r := rn.unusable[g], res.Partitions[i]; u != nil && r.Code != kerror.None && r.Message != u.said {
			u.said = r.Message
			rn.log.Error(fmt.Sprintf("cannot replace failed replica; restore a backup, or export it with %s; %s continues "+
				"from another replica", remedy.Export.With(rn.node.DataDir, u.name), remedy.PreviewElection.With()),
				"partition", u.name, "error", r.Message)
		}
	}
}
