package tiering

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/tiering/loss"
	"chronik/wal"
	"chronik/wal/remote"
)

// missing maintains the health conditions of the partitions in which a presenceCheck has found objects missing. It
// raises a condition only if the leader still refers to the objects after the listing, since they may have expired
// meanwhile. It is part of the sweeper.
type missing struct {
	node    *actors.Node
	box     *ask.Box
	of      map[wal.GroupID]*missingObjects
	raised  map[wal.GroupID]string // subjects of the raised conditions
	probing bool
	// outdated requests a new sweep: a finding was withdrawn, but other objects of its partition may still be missing.
	outdated bool
}

// probeEvery is the pause between probes, and perProbe what each partition adds to it.
const probeEvery, perProbe = time.Second, 50 * time.Millisecond

// update replaces the findings with the results of a presenceCheck. A partition that could not be examined keeps its
// finding while this node leads it.
func (m *missing) update(found map[wal.GroupID]*missingObjects) {
	for g := range m.of {
		if s, examined := found[g]; (examined && s == nil) || !leads(m.node, g) {
			m.withdraw(g)
		}
	}
	for _, g := range slices.Sorted(maps.Keys(found)) {
		if s := found[g]; s != nil && (m.of[g] != nil || len(m.of) < maxIncomplete) {
			m.of[g] = s
			m.describe(g, s.repairable)
		}
	}
	m.schedule()
}

func (m *missing) withdraw(g wal.GroupID) {
	m.node.Health.Conditions.Clear(health.ObjectMissing, m.raised[g])
	delete(m.of, g)
	delete(m.raised, g)
}

func (m *missing) describe(g wal.GroupID, lost []int64) {
	if pid := m.node.View.Replica(g); pid != nil {
		ctx := m.box.Context()
		ctx.Send(pid, &message.DescribeTier{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: uint64(g)}, Lost: lost})
	} else {
		m.withdraw(g)
	}
}

func (m *missing) described(d *message.TierDescribed) {
	g := wal.GroupID(d.Token)
	s, ref := m.of[g], m.node.View.Image().ByGroup[g]
	switch {
	case s == nil:
		return
	case ref.Topic == nil, m.raised[g] == "" && !leads(m.node, g): // a deposed leader may not know what has expired
		m.withdraw(g)
		return
	case !d.State.StillNames(&s.last, d.LogStart):
		m.withdraw(g)
		m.outdated = true
		return
	}
	l := loss.Loss{Partition: ref, LogStart: d.LogStart, Objects: s.last.Key}
	if s.objects > 1 {
		l.Objects = s.dir.String()
	}
	format := "the leader uploads them again; if this finding stays, %s"
	if s.offsets > 0 {
		// The log start may have passed some since the listing. Never understate what is intact.
		l.Offsets, l.Next = max(1, s.offsets-(d.LogStart-s.logStart)), s.last.Next
		format = "keep any earlier bucket, and %s"
	}
	name := fmt.Sprintf("%s-%d", ref.Topic.Name, ref.Partition.Index)
	c := health.Condition{Subject: s.dir.Parent(), Problem: fmt.Sprintf(
		"tiered objects of %s are missing or corrupt (%d), such as %s", name, s.objects, s.last.Key)}
	m.raised[g] = c.Subject
	if m.node.Health.Conditions.Raise(health.ObjectMissing, c.Advise(format, l.Advice())) {
		m.node.Env.Log.Error("tiered objects missing", "partition", name, "error", c.Problem)
	}
}

func (m *missing) schedule() {
	if m.probing || len(m.of) == 0 {
		return
	}
	m.probing = true
	m.box.After(probeEvery+perProbe*time.Duration(len(m.of)), m.probe)
}

// probe checks between sweeps whether each partition's last missing object is back, so that the advice to trim the log
// does not outlast its cause.
func (m *missing) probe() {
	var all []*missingObjects
	for _, g := range slices.Sorted(maps.Keys(m.of)) {
		all = append(all, m.of[g])
		m.describe(g, nil)
	}
	objects := m.node.Env.Objects
	objects.Go(objectstore.Download, func(ctx context.Context) {
		var back []*missingObjects
		for _, s := range all {
			if err := lookUp(ctx, objects, s.last); err == nil {
				back = append(back, s)
			} else if objectstore.Retriable(err) {
				break
			}
		}
		m.box.Post(func() { m.probed(back) })
	})
}

// probed withdraws the findings whose last object is back.
func (m *missing) probed(back []*missingObjects) {
	m.probing = false
	for _, s := range back {
		if m.of[s.dir.Group] == s {
			m.withdraw(s.dir.Group)
			m.outdated = true
		}
	}
	m.schedule()
}

// lookUp returns nil if a presenceCheck would find o: a page must be readable, and a segment object must have the right size.
func lookUp(ctx context.Context, objects *objectstore.Client, o remote.Object) error {
	if o.IsPage() {
		_, err := LoadPage(ctx, objects, o)
		return err
	}
	stored, err := objects.Stat(ctx, o.Key)
	if err == nil && stored.Size != o.Size {
		return objectstore.ErrRange
	}
	return err
}
