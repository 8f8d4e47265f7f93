package broker

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/actors/health"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/replica"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs/failpoint"
)

// published handles a new image.
func (b *Broker) published(ctx actor.Context, m *message.ImagePublished) {
	for _, t := range m.Created {
		b.log.Info(fmt.Sprintf("Topic creation callback fired for '%s'", t))
		delete(b.creating, t)
	}
	if len(m.Deleted) > 0 {
		ctx.Send(b.node.Groups, &message.TopicsDeleted{IDs: m.Deleted})
	}
	b.auth.Revoke(b.node.View.Image())
	b.logMissingObjectStore()
	b.reconfigure(ctx)
	b.checkBackupSettings()
	b.meetNodes(ctx)
	b.reconcile(ctx)
}

// reconfigure applies dynamic broker configs. Replicas are told only if the defaults of topics changed.
func (b *Broker) reconfigure(ctx actor.Context) {
	im := b.node.View.Image()
	all, own := im.BrokerConfigs[""], im.BrokerConfigs[fmt.Sprint(b.node.View.NodeID)]
	b.ignored.add(b.log, append(config.IgnoredBrokerConfigs(all), config.IgnoredBrokerConfigs(own)...), slog.Attr{})
	cfg, err := config.EffectiveBroker(b.o.Settings, all, own)
	if err != nil {
		b.log.Warn("ignoring invalid dynamic broker config", "error", err)
	}
	if cfg == nil {
		cfg = new(*b.config.Load())
	}
	old := b.config.Swap(b.withSecurity(cfg, im))
	if b.followSecurity(ctx, im); old.TopicDefaults == cfg.TopicDefaults {
		return
	}
	for _, g := range b.order {
		c := b.replicas[g]
		ctx.Send(c.pid, &message.ConfigChanged{Configs: c.configs})
	}
}

// reconcile starts and stops replicas so that those of the image run. It only looks at topics that changed.
func (b *Broker) reconcile(ctx actor.Context) {
	im := b.node.View.Image()
	names := make([]string, 0, len(im.Topics))
	for name, t := range im.Topics {
		if b.seen[t.ID] != t || b.again[t.ID] && b.upToDate(im) {
			names = append(names, name)
		}
	}
	// Oldest first: replicas are then appended to order, and the newest wait if memory is short.
	slices.SortFunc(names, func(x, y string) int {
		return cmp.Compare(im.Topics[x].Partitions[0].Group, im.Topics[y].Partitions[0].Group)
	})
	for _, name := range names {
		t := im.Topics[name]
		b.ignored.add(b.log, config.IgnoredTopicConfigs(t.Configs), slog.String("topic", name))
		b.ignored.add(b.log, config.IgnoredTiering(t.Configs, b.node.Config()), slog.String("topic", name))
		b.watchSeed(ctx, t)
		done := true
		for _, p := range t.Partitions {
			done = b.reconcilePartition(ctx, im, t, p) && done
		}
		b.seen[t.ID] = t
		if !done {
			b.again[t.ID] = true
		} else {
			delete(b.again, t.ID)
		}
	}
	var gone []kafka.TopicID
	for id := range b.seen {
		if im.ByID[id] == nil {
			gone = append(gone, id)
		}
	}
	slices.SortFunc(gone, func(x, y kafka.TopicID) int { return slices.Compare(x[:], y[:]) })
	for _, id := range gone {
		for _, p := range b.seen[id].Partitions {
			b.remove(ctx, b.seen[id], p)
		}
		delete(b.seen, id)
		delete(b.again, id)
	}
	b.sweepDeleted(ctx)
}

// reconcilePartition brings this node's replica of a partition in line with the given image. It must not
// use the View's: that may be newer, and says nothing about whether the given one is up to date. It returns
// false if the partition must be looked at again.
func (b *Broker) reconcilePartition(ctx actor.Context, im *cluster.Image, t *cluster.Topic, p *cluster.Partition) bool {
	self := p.ReplicaOf(b.node.Self())
	delete(b.overfull.waiting, p.Group)
	c, stored := b.replicas[p.Group], b.stored(p.Group)
	switch {
	case b.leaving[p.Group]: // replicaGone looks at it again
	case b.restoring.downloads[p.Group] != nil: // and so does downloaded
	case c == nil && stored != 0 && !metadata.Names(im, b.st.recovery.Groups[p.Group].Birth):
		b.keepUnexplained(p.Group)
	case c == nil && self != 0 && stored == self:
		b.spawnReplica(ctx, t, p, self)
	case c == nil && !b.upToDate(im): // this node may have known before that the partition has moved
		return self == 0 && stored == 0 && b.st.inSegments[p.Group] == nil
	case c == nil && stored != 0 && !replaced(p, stored, b.node.Self()):
		b.keepUnexplained(p.Group)
	case c == nil:
		if stored != 0 || b.st.inSegments[p.Group] != nil {
			b.log.Info("deleting stale replica data", "topic", t.Name, "partition", int32(p.Index))
			b.dismiss(ctx, p.Group)
		}
		if self != 0 {
			b.spawnReplica(ctx, t, p, self)
		}
	case c.self != self: // the group has removed it; there may be a new one here
		b.log.Info("deleting reassigned replica", "partition", c.name)
		b.remove(ctx, t, p)
	default:
		if configs := configsOf(t); !sameConfigs(c.configs, configs) {
			c.configs = configs
			ctx.Send(c.pid, &message.ConfigChanged{Configs: configs})
		}
		c.revived(ctx, p.Revival)
		if !slices.Equal(c.target, p.TargetVoters) {
			c.target = p.TargetVoters
			ctx.Send(c.pid, &message.TargetChanged{Target: c.target})
		}
	}
	return true
}

// replaced reports whether a partition, which does not list a replica of this directory, is past the assignment that
// created it.
func replaced(p *cluster.Partition, stored, directory wal.ReplicaID) bool {
	return stored.Registration() == directory && stored.Generation() <= p.Generation
}

// keepUnexplained reports a stored replica that the metadata neither name nor prove obsolete. It is not started.
func (b *Broker) keepUnexplained(g wal.GroupID) {
	name := b.st.recovery.Groups[g].Birth.Name
	if b.node.Health.Conditions.Raise(health.DataSetAside, health.Condition{Subject: groupSubject(g),
		Problem: fmt.Sprintf("the stored replica of %s (group %d) does not match the cluster's metadata", name, g),
		Advice:  repairAdvice}) {
		b.log.Error("stored replica does not match the metadata; keeping its data", "partition", name)
	}
}

// upToDate reports whether an image includes everything that this node has ever applied, before earlier
// restarts as well. An older image may name replicas that were removed since. With their data they have
// lost their votes, and must not start again under the same Raft id. An entry is in the log on disk before
// it is applied, so an image as new as the log's end at the start is new enough.
func (b *Broker) upToDate(im *cluster.Image) bool { return im.Index >= b.metaLast }

// stored returns the Raft id of the replica whose data was found on disk, or 0. A replica's birth is in the
// log before it has segments, and the start has set aside segments that have neither a birth nor a drop.
func (b *Broker) stored(g wal.GroupID) wal.ReplicaID {
	r := b.st.recovery.Groups[g]
	switch {
	case r == nil || r.Birth == nil:
		return 0
	case r.Birth.Self == 0:
		return b.node.Self()
	}
	return r.Birth.Self
}

// dismiss deletes the data of a group that was found on disk at the start.
func (b *Broker) dismiss(ctx actor.Context, g wal.GroupID) {
	b.node.Health.Conditions.Clear(health.DataCorrupt, groupSubject(g))
	b.node.Health.Conditions.Clear(health.DataSetAside, groupSubject(g))
	delete(b.st.recovery.Groups, g)
	delete(b.st.inSegments, g)
	delete(b.st.damaged, g)
	ctx.Send(b.node.SegmentWriter, &message.WriteSegment{Append: segment.SegmentAppend{Group: g, Delete: true}})
	ctx.Send(b.node.WAL, &message.WriteLog{Write: wal.Write{Group: g, Drop: true}})
}

// replicaGone starts the partition's next replica on this node, if there is one.
func (b *Broker) replicaGone(ctx actor.Context, m *message.ReplicaGone) {
	delete(b.leaving, m.Group)
	im := b.node.View.Image()
	if ref, ok := im.ByGroup[m.Group]; ok && !b.stopping && !b.reconcilePartition(ctx, im, ref.Topic, ref.Partition) {
		b.again[ref.Topic.ID] = true
	}
}

func sameConfigs(a, b map[string]string) bool {
	if len(a) != len(b) {
		return false
	}
	for k, v := range a {
		if w, ok := b[k]; !ok || w != v {
			return false
		}
	}
	return true
}

// configsOf returns the configs of a topic's replicas.
func configsOf(t *cluster.Topic) map[string]string {
	if t.Internal {
		return config.InternalTopic(t.Configs)
	}
	return t.Configs
}

// spawnReplica starts a partition's replica, which may be new or found on disk.
func (b *Broker) spawnReplica(ctx actor.Context, t *cluster.Topic, p *cluster.Partition, self wal.ReplicaID) {
	if b.postpone(t, p) {
		return
	}
	name := fmt.Sprintf("%s-%d", t.Name, p.Index)
	birth := wal.Birth{Group: p.Group, Name: name, Topic: t.ID, Partition: int32(p.Index), Voters: p.BirthVoters()}
	if self != b.node.Self() {
		birth.Self = self
	}
	restored := b.st.recovery.Groups[p.Group]
	if restored == nil || restored.Birth == nil {
		failpoint.Here(failpoint.BeforeReplicaIsBorn)
		ctx.Send(b.node.WAL, &message.WriteLog{Write: wal.Write{Group: p.Group, Birth: &birth}})
	}
	if b.download(ctx, p, &birth) {
		return
	}
	configs, damage := configsOf(t), b.damaged(p.Group)
	produce, err := replica.New(replica.Options{Node: b.node, Birth: birth, Restored: restored, Segments: b.st.inSegments[p.Group], Damaged: damage, Configs: configs,
		First: birth.Voters[0] == self, Target: p.TargetVoters, Incarnation: b.nextIncarnation(), FlushBytes: b.o.FlushBytes, KeepBytes: b.o.KeepBytes})
	if err != nil {
		b.log.Error("cannot start replica from its data on disk",
			"partition", name, "error", err, "corruption", fmt.Sprint(damage))
		b.node.Health.Conditions.Raise(health.DataCorrupt, health.Condition{Subject: groupSubject(p.Group),
			Problem: fmt.Sprintf("the replica of %s cannot start from segments/%d and segments/journal: %v", name, p.Group, err),
			Advice:  "if the other replicas have a majority, it is replaced automatically; otherwise " + repairAdvice})
		if errors.Is(err, replica.ErrIncomplete) {
			b.renew(p.Group, self, name)
		}
		return
	}
	delete(b.st.recovery.Groups, p.Group) // the replica owns what was found
	delete(b.st.inSegments, p.Group)
	failpoint.Here(failpoint.BeforeReplicaRuns)
	pid := b.spawner.Spawn(ctx, produce)
	at, _ := slices.BinarySearch(b.order, p.Group)
	b.order = slices.Insert(b.order, at, p.Group)
	b.node.Replicas.Store(int64(len(b.order)))
	b.awake.add(p.Group)
	b.replicas[p.Group] = &child{pid: pid, self: self, target: p.TargetVoters, topic: t.ID, name: name, configs: configs}
	b.replicas[p.Group].revived(ctx, p.Revival) // before peers can reach it
	b.node.View.SetReplica(p.Group, pid)
	if b.disk.Full {
		d := b.disk
		ctx.Send(pid, &d)
	}
	b.logReplicaCreated(t, name, b.peersOf(p, self))
}

// peersOf counts the other voters of a partition.
func (b *Broker) peersOf(p *cluster.Partition, self wal.ReplicaID) int {
	n := len(p.Voters)
	if slices.Contains(p.Voters, self) {
		n--
	}
	return n
}

// sweepDeleted deletes data found on disk of groups whose topic was deleted while this node was down, or
// just before it ended.
func (b *Broker) sweepDeleted(ctx actor.Context) {
	im := b.node.View.Image()
	found := make([]wal.GroupID, 0, len(b.st.recovery.Groups))
	for g := range b.st.recovery.Groups {
		found = append(found, g)
	}
	for g := range b.st.inSegments {
		if b.st.recovery.Groups[g] == nil {
			found = append(found, g)
		}
	}
	for g := range b.st.damaged { // without a manifest, it keeps all shared files on the disk
		found = append(found, g)
	}
	slices.Sort(found)
	for _, g := range slices.Compact(found) {
		if _, alive := im.ByGroup[g]; alive || g == wal.MetaGroup || g >= im.NextGroup || b.replicas[g] != nil {
			continue
		}
		if b.restoring.downloads[g] != nil {
			continue
		}
		if b.stored(g) != 0 && !metadata.Deleted(im, b.st.recovery.Groups[g].Birth) {
			b.keepUnexplained(g)
			continue
		}
		b.log.Info("deleting data of deleted partition", "raft_group", uint64(g))
		b.dismiss(ctx, g)
	}
}

// lingering is how long a removed replica keeps refusing requests. A connection may have looked it
// up already, but send its batch only after checking it. A request without a reply would block all
// later ones of its client.
const lingering = 5 * time.Second

// remove stops a replica and deletes its data: the topic was deleted, or the partition no longer has this
// replica.
func (b *Broker) remove(ctx actor.Context, t *cluster.Topic, p *cluster.Partition) {
	g := p.Group
	if _, lives := b.node.View.Image().ByGroup[g]; lives {
		b.node.View.SetReplica(g, nil)
		b.disown(g)
	} else {
		b.node.View.ForgetGroup(g)
		delete(b.said, g)
	}
	delete(b.leading, g)
	delete(b.overfull.waiting, g)
	c := b.replicas[g]
	if c == nil {
		return
	}
	delete(b.replicas, g)
	if at, ok := slices.BinarySearch(b.order, g); ok {
		b.order = slices.Delete(b.order, at, at+1)
		b.awake.remove(g)
	}
	b.node.Replicas.Store(int64(len(b.order)))
	b.leaving[g] = true
	b.overfull.freed = b.ticks + uint64(lingering/tickEvery)
	// The highest epoch is after any in which the replica led, so that its late reports are ignored.
	b.elected(ctx, t, p, math.MaxInt32, false)
	ctx.Send(c.pid, &message.StopReplica{Delete: true})
	root := ctx.ActorSystem().Root
	b.node.Env.Clock.After(lingering, func() { root.Poison(c.pid) })
}

// damaged returns, once, the damage that was found in a group's segments at the start.
func (b *Broker) damaged(g wal.GroupID) []*wal.CorruptionError {
	d := b.st.damaged[g]
	delete(b.st.damaged, g)
	return d
}
