package group

import "github.com/asynkron/protoactor-go/actor"

// offsetChange is a committed offset that was set or removed.
type offsetChange struct {
	topicPartition
	stored  [16]byte // see lagTarget
	offset  int64
	removed bool
	newest  bool // its commit time is later than that of all other offsets, so it was neither loaded nor derived
}

// startReporting reports the offsets that the group has loaded, and from then on every change.
func (a *groupActor) startReporting(ctx actor.Context) {
	a.m.offsets.reporting = a.lag != nil
	if a.unpacked { // the monitor has the offsets
		a.reported, a.idle = a.lag != nil, true
		return
	}
	all := make([]offsetChange, 0, a.m.offsets.table.count())
	for topic, partitions := range a.m.offsets.table {
		for partition, c := range partitions {
			all = append(all, offsetChange{topicPartition: topicPartition{topic, partition}, stored: c.TopicID, offset: c.Offset})
		}
	}
	a.report(ctx, all)
}

func (a *groupActor) report(ctx actor.Context, changes []offsetChange) {
	if a.lag == nil {
		return
	}
	members := 0
	if a.node.Config().ExporterMetrics {
		members = a.m.kind().size()
	}
	since := a.m.idleSince()
	if idle := since != inUse; len(changes) > 0 || members != a.members || (a.reported && idle != a.idle) {
		a.reported = true
		a.members, a.idle = members, idle
		ctx.Send(a.lag, &offsetsChanged{Key: a.lagKey(), IdleSince: since, Changes: changes, Members: members})
	}
}

func (a *groupActor) lagKey() lagKey { return lagKey{a.shard.GetId(), a.m.id} }

func (a *groupActor) stopReporting(ctx actor.Context) {
	if a.reported {
		a.reported = false
		ctx.Send(a.lag, &offsetsGone{Key: a.lagKey(), Deleted: a.gone})
	}
}
