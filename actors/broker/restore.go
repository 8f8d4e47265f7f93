package broker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/restore"
	"chronik/wal"
)

// restoring is the node's part in restoring a cluster or a topic.
type restoring struct {
	restorer *actor.PID // nil until the metadata have a seed
	progress restore.Progress
	// downloads are the groups whose segments belong to the restorer. offline counts those of a whole cluster.
	downloads map[wal.GroupID]*cluster.Seed
	offline   int

	// plan is the restore point from which this node forms a cluster.
	plan     *restore.Plan
	planning string // what it waits for until it has the plan
}

// planned is the outcome of reading the restore point.
type planned struct {
	plan *restore.Plan
	err  error
}

// planRetry is the pause after the object store has failed to give the restore point.
const planRetry = 2 * time.Second

// readyToForm reports whether this node, the first of some, has what it needs to form their cluster. The others do not
// read the restore point for that.
func (b *Broker) readyToForm(ctx actor.Context, nodes []*cluster.Node) bool {
	r := &b.restoring
	if b.o.Settings.RestoreFrom == "" {
		return true
	}
	if r.plan != nil {
		for _, n := range nodes[1:] { // replicas are placed before these nodes can register their racks
			n.Rack = b.peers.byID[n.ID].up.Row.Rack
		}
		return true
	}
	if r.planning == "" {
		r.planning = "reading the restore point from " + b.o.Settings.RestoreFrom
		e, settings, root, self := b.node.Env, b.o.Settings, ctx.ActorSystem().Root, ctx.Self()
		e.Objects.Go(objectstore.Control, func(job context.Context) {
			for {
				plan, err := restore.NewPlan(job, e, settings)
				if !errors.Is(err, objectstore.ErrUnavailable) {
					root.Send(self, &planned{plan, err})
					return
				}
				e.Log.Warn("cannot read the restore point; will retry", "error", err)
				if e.Objects.Sleep(job, planRetry) != nil {
					return
				}
			}
		})
	}
	return false
}

func (b *Broker) planned(ctx actor.Context, m *planned) {
	if b.restoring.planning = ""; b.formed || b.stopping {
		return
	}
	if m.err != nil {
		b.node.Env.Fatal("FATAL: " + m.err.Error())
		return
	}
	b.restoring.plan = m.plan
	b.tryForm(ctx)
}

// restored turns the first snapshot of a cluster into that of the restored one, if --restore-from asks for that.
func (b *Broker) restored(initial []byte) (_ []byte, err error) {
	if b.o.Settings.RestoreFrom == "" {
		return initial, nil
	}
	plan := b.restoring.plan
	if b.restoring.plan = nil; plan == nil { // standalone, during the start
		if plan, err = restore.NewPlan(context.Background(), b.node.Env, b.o.Settings); err != nil {
			return nil, err
		}
	}
	return plan.Snapshot(initial, b.log)
}

// errNotRestored refuses a cluster that was formed empty, since its founder did not have the option.
var errNotRestored = errors.New("this node has --restore-from, but the cluster that it would join was not restored; " +
	"to restore, start all nodes with the option and empty data directories; to join, remove the option")

// watchSeed makes sure that the restorer knows of a partition's seed.
func (b *Broker) watchSeed(ctx actor.Context, t *cluster.Topic) {
	if !slices.ContainsFunc(t.Partitions, func(p *cluster.Partition) bool { return p.Seed != nil }) {
		return
	}
	ctx.Send(b.restorer(ctx), &restore.Wake{})
}

func (b *Broker) restorer(ctx actor.Context) *actor.PID {
	r := &b.restoring
	if r.restorer == nil {
		r.downloads = map[wal.GroupID]*cluster.Seed{}
		r.restorer = ctx.Spawn(b.node.Runtime.Props(actors.KindRestore, restore.New(b.node, &r.progress)))
	}
	return r.restorer
}

// download has a replica's segments downloaded, and reports whether that was necessary. It is for replicas that may
// vote before they have heard from a leader; later ones copy from the leader.
func (b *Broker) download(ctx actor.Context, p *cluster.Partition, birth *wal.Birth) bool {
	self, found := cmp.Or(birth.Self, b.node.Self()), b.st.inSegments[p.Group]
	votes := slices.Contains(birth.Voters, self) || p.Revival != nil && p.Revival.Survivor == self
	if p.Seed == nil || !votes || found != nil && found.Last.Index > 0 {
		return false
	}
	m := &restore.Download{Birth: *birth, Seed: p.Seed}
	if found != nil {
		m.Held = found.Copy
	}
	if log := b.st.recovery.Groups[p.Group]; log == nil || log.Birth == nil {
		b.st.recovery.Groups[p.Group] = &wal.GroupState{Birth: birth}
	}
	ctx.Send(b.restorer(ctx), m)
	if b.restoring.downloads[p.Group] = p.Seed; p.Seed.Source != "" {
		b.restoring.offline++
	}
	return true
}

// downloaded starts the replica, or deletes its data if the metadata no longer have it.
func (b *Broker) downloaded(ctx actor.Context, m *restore.Downloaded) {
	if b.restoring.downloads[m.Group].Source != "" {
		b.restoring.offline--
	}
	delete(b.restoring.downloads, m.Group)
	if b.stopping {
		return
	}
	b.st.inSegments[m.Group] = m.Segments
	if _, ok := b.node.View.Image().ByGroup[m.Group]; ok {
		b.replicaGone(ctx, &message.ReplicaGone{Group: m.Group})
	} else {
		b.dismiss(ctx, m.Group)
	}
}

// whyRestoring returns what keeps a node of a restored cluster from being ready, or "".
func (b *Broker) whyRestoring() string {
	if r := &b.restoring; r.offline > 0 {
		return "restoring: " + cmp.Or(r.progress.Text(), "reading the restore point")
	}
	return b.restoring.planning
}
