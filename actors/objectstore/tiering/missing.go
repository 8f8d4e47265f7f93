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

// missing keeps the conditions of the partitions in which a census has missed objects. It raises one only if the leader
// still names them after the listing, since they may have expired meanwhile. It is part of the sweeper.
type missing struct {
	node    *actors.Node
	box     *ask.Box
	of      map[wal.GroupID]*shortfall
	raised  map[wal.GroupID]string // the subjects
	probing bool
	// outdated says that a finding was withdrawn, so that a sweep must see what is left of it.
	outdated bool
}

// probeEvery is the pause between probes, and perProbe what each partition adds to it.
const probeEvery, perProbe = time.Second, 50 * time.Millisecond

// take replaces the findings with those of a census. A leader keeps those that it could not examine.
func (m *missing) take(found map[wal.GroupID]*shortfall) {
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

// probe looks between sweeps for the objects that a trim would have to pass, so that the advice ends with its cause.
func (m *missing) probe() {
	var all []*shortfall
	for _, g := range slices.Sorted(maps.Keys(m.of)) {
		all = append(all, m.of[g])
		m.describe(g, nil)
	}
	objects := m.node.Env.Objects
	objects.Go(objectstore.Download, func(ctx context.Context) {
		var back []*shortfall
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

// probed withdraws the shortfalls whose last object is back.
func (m *missing) probed(back []*shortfall) {
	m.probing = false
	for _, s := range back {
		if m.of[s.dir.Group] == s {
			m.withdraw(s.dir.Group)
			m.outdated = true
		}
	}
	m.schedule()
}

// lookUp returns nil if a census would find an object.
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
