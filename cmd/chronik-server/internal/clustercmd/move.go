package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

const (
	pollInterval    = 250 * time.Millisecond
	electionTimeout = 30 * time.Second // for the election of all preferred leaders
	retryTimeout    = time.Minute      // how long retriable errors are tolerated
	// Within conflictGrace of a request, every node has learned the requested target, so a different target after that
	// means that another client has changed it. The mismatch must be seen more than maxMismatches times in a row:
	// partitions and reassignments are read separately, so a move that completes between the two reads appears to have
	// another target.
	conflictGrace = 20 * time.Second
	maxMismatches = 3
)

// mover carries out a plan, with at most parallel partitions moving at the same time.
type mover struct {
	cmd          *command.Run
	parallel     int
	timeout      time.Duration
	sizes        func(placement.PartitionID) int64
	waiting      []placement.Change
	moving       map[placement.PartitionID]*activeMove
	progress     *progress
	pins         *pinKeeper
	failingSince time.Time // start of the current run of errors; zero after a success
}

// activeMove is a reassignment that the cluster has accepted but not completed.
type activeMove struct {
	placement.Change
	since      time.Time
	mismatches int // how many times in a row another target was found
}

// carryOut carries out a plan, and returns when every partition is where it should be. Partitions without
// a leader cannot move. They get some time to elect one, since a node may just have come or gone; those
// that still have none are left out, so that they do not hold up the others, and reported at the end.
func carryOut(r *command.Run, v *admin.View, plan []placement.Change) error {
	pins, err := newPinKeeper(r)
	if err != nil {
		return err
	}
	return carryOutWith(r, v, plan, pins)
}

// carryOutWith is carryOut with a given pinKeeper. If pins is nil, the moved partitions stay pinned.
func carryOutWith(r *command.Run, v *admin.View, plan []placement.Change, pins *pinKeeper) error {
	noLeader, err := leaderless(r, v, plan)
	if err != nil {
		return err
	}
	var stuck []string
	plan = slices.DeleteFunc(slices.Clone(plan), func(x placement.Change) bool {
		skip := noLeader[x.PartitionID]
		if skip {
			stuck = append(stuck, fmt.Sprintf("%s (replicas on nodes %s)", x.PartitionID, term.IDText(x.From)))
		}
		return skip
	})
	sizes := func(id placement.PartitionID) int64 { return v.Part(id).Size }
	m := &mover{cmd: r, parallel: r.CLI.Int("parallel"), timeout: r.Timeout, sizes: sizes, waiting: slices.Clone(plan), moving: map[placement.PartitionID]*activeMove{}}
	m.progress = newProgress(plan, sizes, time.Now())
	m.pins = pins
	err = m.run()
	r.Say("%s", m.progress.summary(time.Now()))
	if err == nil && len(stuck) > 0 {
		err = fmt.Errorf("cannot reassign %s without a leader: %s\n"+
			"start more of their replicas, then run the command again", term.Plural(len(stuck), "partition"), firstOf(stuck))
	}
	return err
}

// leaderless returns the partitions of a plan that have no leader, after waiting for some time.
func leaderless(r *command.Run, v *admin.View, plan []placement.Change) (map[placement.PartitionID]bool, error) {
	noLeader := map[placement.PartitionID]bool{}
	for _, x := range plan {
		if v.Part(x.PartitionID).Leader < 0 {
			noLeader[x.PartitionID] = true
		}
	}
	if len(noLeader) == 0 {
		return noLeader, nil
	}
	return noLeader, poll(r, failoverTimeout, func() (bool, error) {
		fresh, err := describePartitions(r, slices.Collect(maps.Keys(noLeader)))
		if err != nil {
			return true, nil
		}
		maps.DeleteFunc(noLeader, func(id placement.PartitionID, _ bool) bool {
			p := fresh.Part(id)
			return p == nil || p.Leader >= 0
		})
		return len(noLeader) > 0, nil
	})
}

func (m *mover) run() error {
	return poll(m.cmd, m.timeout, func() (bool, error) {
		fresh, err := m.step()
		switch {
		case m.fatalError(err) != nil:
			return false, err
		case len(m.waiting)+len(m.moving) == 0:
			return false, nil
		}
		m.cmd.Progress.Bar(m.progress.done, m.progress.total, m.progress.text(time.Now(), m.waitReason(fresh)))
		return true, fmt.Errorf("%s not reassigned after %v: %s; started reassignments continue; run "+
			"the command again to resume",
			term.Plural(len(m.waiting)+len(m.moving), "partition"), m.timeout,
			cmp.Or(m.waitReason(fresh), "the cluster is not responding"))
	})
}

// step requests the next moves and removes those that are done.
func (m *mover) step() (*admin.View, error) {
	if err := cmp.Or(m.submit(), m.pins.release(m.cmd)); err != nil {
		return nil, err
	}
	fresh, err := describePartitions(m.cmd, slices.Collect(maps.Keys(m.moving)))
	if err != nil {
		return nil, err
	}
	return fresh, m.removeCompleted(fresh)
}

// fatalError returns err if the mover must give up, and otherwise nil. Transient errors, such as those during a leader or
// controller change, are tolerated for up to retryTimeout.
func (m *mover) fatalError(err error) error {
	var final admin.FinalError
	switch {
	case err == nil:
		m.failingSince = time.Time{}
		return nil
	case m.cmd.Ctx.Err() != nil || errors.As(err, &final):
		return err
	case m.failingSince.IsZero():
		m.failingSince = time.Now()
	case time.Since(m.failingSince) > retryTimeout:
		return err
	}
	return nil
}

// submit starts waiting moves, up to the limit of m.parallel.
func (m *mover) submit() error {
	n := min(m.parallel-len(m.moving), len(m.waiting))
	if n <= 0 {
		return nil
	}
	took, err := command.Query(m.cmd, func(ctx context.Context) ([]placement.PartitionID, error) {
		return m.cmd.Client.Replicas.Reassign(ctx, m.waiting[:n])
	})
	for _, id := range took {
		at := slices.IndexFunc(m.waiting, func(c placement.Change) bool { return c.PartitionID == id })
		m.moving[id] = &activeMove{Change: m.waiting[at], since: time.Now()}
		m.waiting = slices.Delete(m.waiting, at, at+1)
		m.pins.reassigned(id)
	}
	return err
}

// removeCompleted drops the finished moves. It fails if another client has changed the target of one.
func (m *mover) removeCompleted(fresh *admin.View) error {
	for id, x := range m.moving {
		p := fresh.Part(id)
		switch {
		case p == nil: // the topic was deleted meanwhile
		case !slices.Equal(p.Target(), x.To):
			x.mismatches++
			if time.Since(x.since) > conflictGrace && x.mismatches > maxMismatches {
				return admin.FinalError{Err: fmt.Errorf("%s is now assigned to nodes %s instead of %s: another client is "+
					"changing the cluster; run the command again when it has finished",
					id, term.IDText(p.Target()), term.IDText(x.To))}
			}
			continue
		case len(p.Adding)+len(p.Removes) > 0 || len(lagging(fresh, p)) > 0:
			x.mismatches = 0
			continue
		}
		m.progress.finished(weigh(&x.Change, m.sizes))
		delete(m.moving, id)
	}
	return nil
}

// lagging returns the nodes that should have a replica and are up, but not in sync.
func lagging(v *admin.View, p *admin.PartView) (out []int32) {
	for _, n := range placement.Missing(p.Target(), p.InSync) {
		if v.Node(n) != nil {
			out = append(out, n)
		}
	}
	return out
}

// waitReason describes what the first of the moving partitions is waiting for.
func (m *mover) waitReason(fresh *admin.View) string {
	if fresh == nil || len(m.moving) == 0 {
		return ""
	}
	id := slices.SortedFunc(maps.Keys(m.moving), placement.Compare)[0]
	p := fresh.Part(id)
	switch {
	case p == nil:
		return ""
	case p.Leader < 0:
		return fmt.Sprintf("%s has no leader", id)
	case !slices.Equal(p.Target(), m.moving[id].To): // normally only for a moment, see conflictGrace
		return fmt.Sprintf("%s is now assigned to nodes %s instead of %s",
			id, term.IDText(p.Target()), term.IDText(m.moving[id].To))
	}
	for _, n := range p.Target() {
		if fresh.Node(n) == nil && slices.Contains(p.Adding, n) {
			return fmt.Sprintf("%s is waiting for node %d, which is unreachable", id, n)
		}
	}
	if behind := lagging(fresh, p); len(behind) > 0 {
		return fmt.Sprintf("%s is being copied to node %s", id, term.IDText(behind))
	}
	if len(p.Offline) > 0 {
		return fmt.Sprintf("%s is waiting for offline node %s", id, term.IDText(p.Offline))
	}
	if len(p.Removes) == 0 {
		return fmt.Sprintf("%s has been copied to node %s, which is being promoted to voter", id, term.IDText(p.Adding))
	}
	return fmt.Sprintf("%s is removing its replica on node %s", id, term.IDText(p.Removes))
}

// elect triggers preferred leader elections. It returns the partitions that are not led by the wanted node after timeout,
// each with the reason.
func elect(r *command.Run, want map[placement.PartitionID]int32, timeout time.Duration) (left map[placement.PartitionID]string, err error) {
	want = maps.Clone(want)
	left = map[placement.PartitionID]string{}
	return left, poll(r, timeout, func() (bool, error) {
		v, err := describePartitions(r, slices.Collect(maps.Keys(want)))
		if err == nil {
			for id, node := range want {
				if p := v.Part(id); p == nil || p.Leader == node {
					delete(want, id)
					delete(left, id)
				}
			}
		}
		if len(want) == 0 {
			return false, nil
		}
		if err == nil {
			err = r.Do(func(ctx context.Context) error { return r.Client.Replicas.ElectPreferred(ctx, want, left) })
		}
		return true, err
	})
}

// electAndReport elects the preferred leaders after moves, and prints the result. A node that is not elected is no error.
func electAndReport(r *command.Run, result *moveResult, want map[placement.PartitionID]int32) error {
	if len(want) == 0 {
		return nil
	}
	n := len(want)
	left, err := elect(r, want, electionTimeout)
	if err != nil {
		return err
	}
	result.addLeaders(want, left)
	r.Say("%d of %s transferred", n-len(left), term.Plural(n, "leader"))
	for i, id := range slices.SortedFunc(maps.Keys(left), placement.Compare) {
		if i == mostNamed {
			r.Say("  and %d more", len(left)-i)
			break
		}
		r.Say("  %s is not led by node %d: %s", id, want[id], left[id])
	}
	if len(left) > 0 {
		r.Say("run the command again once those nodes are in sync (%s)", r.Suggest("cluster status"))
	}
	return nil
}
