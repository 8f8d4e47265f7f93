package streams

import (
	"chronik/actors/group/consumer"
	"chronik/protocol/kerror"
)

// reconcile moves a member towards its target: first it gives back tasks that it may no longer have, then
// it gets those that nobody else holds. owns are the tasks that it reports as its own; nil: it reports
// nothing.
func (d *Draft) reconcile(id string, target *Target, owns *Target) {
	m := d.g.Members[id]
	if m.Reconciled(d.g.TargetEpoch) {
		return
	}
	epoch := m.Epoch
	switch m.State {
	case Stable, Unreleased:
	case Unrevoked:
		if owns == nil || owns.any(&m.Revoking) {
			return
		}
		epoch++
	default: // a state of a later version: the member starts again in the target's epoch
		epoch = d.g.TargetEpoch
	}
	next := d.advance(m, target, owns, epoch)
	if !next.equal(&m.Current) {
		d.put(&Fact{Kind: KindCurrent, Key: id, Current: &next})
	}
}

// any reports whether h has any of these tasks in the same role.
func (t *Target) any(h *Holding) bool {
	for _, x := range t.Active.all() {
		if h.Active.has(x) {
			return true
		}
	}
	for _, x := range t.Standby.all() {
		if h.Standby.has(x) {
			return true
		}
	}
	for _, x := range t.Warmup.all() {
		if h.Warmup.has(x) {
			return true
		}
	}
	return false
}

// split divides tasks into those that the target has and the others.
func split(has, target Tasks) (keep, drop Tasks) {
	keep, drop = Tasks{}, Tasks{}
	for _, x := range has.all() {
		if target.has(x) {
			keep.add(x)
		} else {
			drop.add(x)
		}
	}
	return keep, drop
}

// advance returns the state of a member after its next step. epoch is its epoch if it must first give tasks
// back.
func (d *Draft) advance(m *Member, target *Target, owns *Target, epoch int32) Current {
	keep, drop, held := newHolding(), newHolding(), d.g.held()
	for _, x := range m.Assigned.Active.Tasks().all() {
		since := m.Assigned.Active[x.Subtopology][x.Partition]
		if target.Active.has(x) {
			keep.Active.add(x, since)
		} else {
			drop.Active.add(x, since)
			if target.Standby.has(x) && !held.spare[x][m.Process] { // demoted in place, so that it keeps its state
				keep.Standby.add(x)
			}
		}
	}
	for _, x := range m.Assigned.Standby.all() {
		if target.Standby.has(x) || target.Active.has(x) { // a standby runs until it is promoted
			keep.Standby.add(x)
		} else {
			drop.Standby.add(x)
		}
	}
	keep.Warmup, drop.Warmup = split(m.Assigned.Warmup, target.Warmup)
	if !drop.empty() && (owns == nil || owns.any(&drop)) {
		return Current{Epoch: epoch, Previous: m.Epoch, State: Unrevoked, Assigned: keep, Revoking: drop}
	}
	next := Current{Epoch: d.g.TargetEpoch, Previous: m.Epoch, State: Stable, Assigned: keep, Revoking: newHolding()}
	for _, x := range target.Active.all() {
		switch {
		case keep.Active.has(x):
		case held.active[x] != nil, held.spare[x][m.Process] && !keep.Standby.has(x):
			next.State = Unreleased
		default:
			next.Assigned.Active.add(x, d.g.TargetEpoch)
		}
	}
	_, next.Assigned.Standby = split(keep.Standby, next.Assigned.Active.Tasks())
	fill := func(want, have Tasks) {
		for _, x := range want.all() {
			switch p := held.active[x]; {
			case have.has(x):
			case p != nil && *p == m.Process, held.spare[x][m.Process]:
				next.State = Unreleased
			default:
				have.add(x)
			}
		}
	}
	fill(target.Standby, next.Assigned.Standby)
	fill(target.Warmup, next.Assigned.Warmup)
	return next
}

// holdings shows which processes have a task: active for the active task, spare for standbys and warm-ups.
type holdings struct {
	active map[Task]*string
	spare  map[Task]map[string]bool
}

func (h *holdings) take(process string, what *Holding) {
	for _, x := range what.Active.Tasks().all() {
		h.active[x] = &process
	}
	for _, list := range [...]Tasks{what.Standby, what.Warmup} {
		for _, x := range list.all() {
			if h.spare[x] == nil {
				h.spare[x] = map[string]bool{}
			}
			h.spare[x][process] = true
		}
	}
}

// held returns where all tasks are that members have, or have not given back yet. What a member gives back
// with this heartbeat counts until its next one, as in Kafka.
func (g *Group) held() holdings {
	h := holdings{map[Task]*string{}, map[Task]map[string]bool{}}
	for _, m := range g.Members {
		h.take(m.Process, &m.Assigned)
		h.take(m.Process, &m.Revoking)
	}
	return h
}

// MayCommit returns a Refusal unless a member may commit an offset of a partition with this epoch. An older
// epoch is accepted if the member has had the task ever since.
func (g *Group) MayCommit(m *Member, epoch int32, topic string, partition int32) error {
	switch {
	case epoch == m.Epoch:
		return nil
	case epoch > m.Epoch:
		return consumer.Refuse(kerror.StaleMemberEpoch, "Received member epoch %d is newer than current member epoch %d.", epoch, m.Epoch)
	case g.Topology == nil || g.Topology.reader(topic) == nil:
		return consumer.Refuse(kerror.StaleMemberEpoch, "Topic %s is not in the topology.", topic)
	}
	x := Task{g.Topology.reader(topic).ID, partition}
	since, held := m.Assigned.Active[x.Subtopology][partition]
	if !held {
		since, held = m.Revoking.Active[x.Subtopology][partition]
	}
	switch {
	case !held:
		return consumer.Refuse(kerror.StaleMemberEpoch, "Task %s-%d is not assigned to member %s.", x.Subtopology, partition, m.ID)
	case epoch < since:
		return consumer.Refuse(kerror.StaleMemberEpoch, "Received member epoch %d is older than the epoch %d in which task %s-%d was assigned.", epoch, since, x.Subtopology, partition)
	}
	return nil
}
