package broker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restore"
	"chronik/protocol/config"
	"chronik/wal"
)

// restoring is the node's part in restoring a cluster or a topic.
type restoring struct {
	node     *actors.Node
	settings *config.Settings
	log      *slog.Logger

	pid      *actor.PID // the restorer actor; nil until a partition needs restoring
	progress restore.Progress
	// downloads holds the groups whose segments the restorer is still writing. offline counts those that belong to a
	// restore of the whole cluster; they keep the node unready.
	downloads map[wal.GroupID]*cluster.Seed
	offline   int

	// plan is the restore point from which this node forms a cluster.
	plan     *restore.Plan
	planning string // why the plan cannot be carried out yet, or ""
}

// planned is the outcome of reading the restore point.
type planned struct {
	plan *restore.Plan
	err  error
}

// planRetry is the delay before the restore point is read again when the object store is unavailable.
const planRetry = 2 * time.Second

// readyToForm reports whether this node, the founder, can form the cluster. If it needs a restore plan, it starts reading
// the restore point in the background. The other nodes do not read it to form the cluster.
func (r *restoring) readyToForm(ctx actor.Context) bool {
	if r.settings.RestoreFrom == "" || r.plan != nil {
		return true
	}
	if r.planning == "" {
		r.planning = "reading the restore point from " + r.settings.RestoreFrom
		e, settings := r.node.Env, r.settings
		root, self := ctx.ActorSystem().Root, ctx.Self()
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

// planned stores the restore plan if the node still needs it, and reports whether it did. A failure to plan is then
// fatal.
func (r *restoring) planned(m *planned, needed bool) (ready bool) {
	r.planning = ""
	if !needed {
		return false
	}
	if m.err != nil {
		r.node.Env.Fatal("FATAL: " + m.err.Error())
		return false
	}
	r.plan = m.plan
	return true
}

// waitFor notes what keeps the plan from being carried out, or nil. Each change is logged.
func (r *restoring) waitFor(obstacle error) {
	was := r.planning
	r.planning = ""
	if obstacle == nil {
		return
	}
	r.planning = "waiting to restore: " + obstacle.Error()
	if r.planning != was {
		r.log.Warn("waiting to restore", "error", obstacle)
	}
}

// restored turns the first snapshot of a cluster into that of the restored one, if --restore-from asks for that.
func (r *restoring) restored(initial []byte) (_ []byte, err error) {
	if r.settings.RestoreFrom == "" {
		return initial, nil
	}
	plan := r.plan
	r.plan = nil
	if plan == nil { // standalone, during the start
		if plan, err = restore.NewPlan(context.Background(), r.node.Env, r.settings); err != nil {
			return nil, err
		}
	}
	return plan.Snapshot(initial, r.log)
}

// errNotRestored refuses a cluster that was formed empty, since its founder did not have the option.
var errNotRestored = errors.New("this node has --restore-from, but the cluster that it would join was not restored; " +
	"to restore, start all nodes with the option and empty data directories; to join, remove the option")

// watchSeed starts or wakes the restorer if any of the topic's partitions is being restored.
func (r *restoring) watchSeed(ctx actor.Context, t *cluster.Topic) {
	if !slices.ContainsFunc(t.Partitions, func(p *cluster.Partition) bool { return p.Seed != nil }) {
		return
	}
	ctx.Send(r.restorer(ctx), &restore.Wake{})
}

func (r *restoring) restorer(ctx actor.Context) *actor.PID {
	if r.pid == nil {
		r.downloads = map[wal.GroupID]*cluster.Seed{}
		r.pid = ctx.Spawn(r.node.Runtime.Props(actors.KindRestore, restore.New(r.node, &r.progress)))
	}
	return r.pid
}

// download asks the restorer to download a replica's segments if necessary, and reports whether it did. Only replicas
// that may vote before they have heard from a leader download; those added later copy from the leader.
func (r *restoring) download(ctx actor.Context, p *cluster.Partition, birth *wal.Birth, st *onDisk) bool {
	self, found := cmp.Or(birth.Self, r.node.Self()), st.inSegments[p.Group]
	votes := slices.Contains(birth.Voters, self) || (p.Revival != nil && p.Revival.Survivor == self)
	if p.Seed == nil || !votes || (found != nil && found.Last.Index > 0) {
		return false
	}
	m := &restore.Download{Birth: *birth, Seed: p.Seed}
	if found != nil {
		m.Held = found.Copy
	}
	if log := st.recovery.Groups[p.Group]; log == nil || log.Birth == nil {
		st.recovery.Groups[p.Group] = &wal.GroupState{Birth: birth}
	}
	ctx.Send(r.restorer(ctx), m)
	r.downloads[p.Group] = p.Seed
	if p.Seed.Source != "" {
		r.offline++
	}
	return true
}

// downloading reports whether the restorer is still writing a group's segments.
func (r *restoring) downloading(g wal.GroupID) bool { return r.downloads[g] != nil }

// finished records the end of a download.
func (r *restoring) finished(g wal.GroupID) {
	if r.downloads[g].Source != "" {
		r.offline--
	}
	delete(r.downloads, g)
}

// whyRestoring returns what keeps a node of a restored cluster from being ready, or "".
func (r *restoring) whyRestoring() string {
	if r.offline > 0 {
		return "restoring: " + cmp.Or(r.progress.Text(), "reading the restore point")
	}
	return r.planning
}
