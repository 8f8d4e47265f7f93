package group

import "github.com/asynkron/protoactor-go/actor"

// offsetChange is a committed offset that was set or removed.
type offsetChange struct {
	topicPartition
	offset  int64
	removed bool
}

// offsetApplied puts a partition's offset into the outbox, for the lag monitor. Nothing is reported while the
// log is replayed.
func (g *machine) offsetApplied(topic string, partition int32) {
	if g.reporting {
		c, ok := g.offsets.get(topic, partition)
		g.out.offsets = append(g.out.offsets, offsetChange{topicPartition{topic, partition}, c.Offset, !ok})
	}
}

// startReporting reports the offsets that the group has loaded, and from then on every change.
func (a *groupActor) startReporting(ctx actor.Context) {
	a.m.reporting = a.lag != nil
	all := make([]offsetChange, 0, a.m.offsets.count())
	for topic, partitions := range a.m.offsets {
		for partition, c := range partitions {
			all = append(all, offsetChange{topicPartition: topicPartition{topic, partition}, offset: c.Offset})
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
		members = a.m.memberCount()
	}
	if len(changes) > 0 || members != a.members {
		a.reported, a.members = true, members
		ctx.Send(a.lag, &offsetsChanged{Actor: ctx.Self().Id, Group: a.m.id, Changes: changes, Members: members})
	}
}

// memberCount returns the size of a group of any type.
func (g *machine) memberCount() int {
	switch {
	case g.modern != nil:
		return len(g.modern.Members)
	case g.shared != nil:
		return len(g.shared.Members)
	case g.streams != nil:
		return len(g.streams.Members)
	}
	return len(g.members)
}

func (a *groupActor) stopReporting(ctx actor.Context) {
	if a.reported {
		ctx.Send(a.lag, &offsetsGone{Actor: ctx.Self().Id})
	}
}
