package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/autopilot/placement"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

const (
	// failoverTimeout is how long the partitions of a dead node may take to elect other leaders.
	failoverTimeout = 6 * time.Second
	// unregisterTimeout is how long unregistering may take, which includes a change of the metadata
	// quorum.
	unregisterTimeout = 45 * time.Second
	// voterRemovalTimeout is how long it may take to remove the node's vote from the metadata quorum.
	voterRemovalTimeout = 30 * time.Second
	// drainRounds is how often a node is drained at most. It takes more than once if topics are created
	// on the node meanwhile.
	drainRounds = 5
)

func removeNodeCommand() command.Command {
	c := reassigning(removeNode, command.Command{
		Name: "remove-node", Args: "ID...", Confirm: command.Announce,
		Summary: "drain nodes and remove them from the cluster",
		Example: "3",
		Options: []command.Option{
			command.Bool("force", "remove a node that is permanently down"),
			command.Bool("cancel", "stop a removal that is under way"),
		},
	})
	c.Details = "The cluster continues after Ctrl-C or a timeout; run the command again to watch. " +
		"Below feature level 4, only started reassignments continue."
	c.AfterInterrupt += "; from feature level 4 on, so does the removal, unless you use --cancel"
	return c
}

// removal is one run of remove-node.
type removal struct {
	*command.Run
	result *moveResult
	ids    []int32
	force  bool
}

func (r *removal) leaves(id int32) bool { return slices.Contains(r.ids, id) }

// removeNode moves everything off some nodes and unregisters them.
func removeNode(run *command.Run, result *moveResult) error {
	c := run.CLI
	r := &removal{run, result, nil, c.Bool("force")}
	for _, arg := range c.Args().Slice() {
		id, err := parseNode(arg)
		if err != nil {
			return err
		}
		if !r.leaves(id) {
			r.ids = append(r.ids, id)
		}
	}
	result.Removed = new(false)
	r.skipRemoved()
	if c.Bool("cancel") {
		return r.cancel()
	}
	id := term.IDText(r.ids)
	if !c.Bool("dry-run") {
		if err := run.Confirm(fmt.Sprintf("remove node %s and its replicas", id)); err != nil {
			return err
		}
	}
	for range drainRounds {
		v, err := r.awaitLeaders()
		if err != nil {
			return err
		}
		if err := loadPlanning(r.Run, v); err != nil {
			return err
		}
		plan, stuck, err := r.plan(v)
		if err != nil {
			return err
		}
		r.announce(v, plan)
		// The moves are driven from here below feature level 4, and if the nodes cannot be removed anyway.
		if !c.Bool("dry-run") && len(stuck) == 0 {
			switch err := r.request(false); {
			case err == nil:
				return r.watch(v, plan)
			case !errors.Is(err, kerr.UnsupportedVersion):
				return err
			}
		}
		if len(plan) == 0 && len(stuck) == 0 && !r.holdsReplicas(v) {
			if c.Bool("dry-run") {
				r.Say("node %s has no replicas and would be removed; no changes made (--dry-run)", id)
				return nil
			}
			return r.each(r.unregister)
		}
		if c.Bool("dry-run") {
			r.Say("no changes made (--dry-run)")
			result.addLeaders(preferredOf(plan), nil)
			return r.stuckError(stuck)
		}
		if err := carryOut(run, v, plan); err != nil {
			return err
		}
		if err := electAndReport(run, result, preferredOf(plan)); err != nil {
			return err
		}
		if err := r.stuckError(stuck); err != nil {
			return err
		}
	}
	return fmt.Errorf("node %s was not removed: it received new partitions %d times while draining; pause topic "+
		"creation and run the command again", id, drainRounds)
}

func (r *removal) each(step func(id int32) error) error {
	for _, id := range r.ids {
		if err := step(id); err != nil {
			return err
		}
	}
	return nil
}

func preferredOf(plan []placement.Change) map[placement.PartitionID]int32 {
	want := map[placement.PartitionID]int32{}
	for _, c := range plan {
		want[c.PartitionID] = c.To[0]
	}
	return want
}

// awaitLeaders reads the state and checks that the node can be removed. For a dead node, it waits until
// its partitions have leaders, but at most for failoverTimeout.
func (r *removal) awaitLeaders() (v *admin.View, err error) {
	err = poll(r.Run, failoverTimeout, func() (bool, error) {
		v, err = look(r.Run)
		if err == nil {
			err = r.each(func(id int32) error { return r.check(v, id) })
		}
		return err == nil && r.force && len(r.leaderless(v)) > 0, err
	})
	return v, err
}

// leaderless returns the partitions of the node that have no leader, or will lose it: a leader without a
// majority takes a moment to step down.
func (r *removal) leaderless(v *admin.View) (out []placement.PartitionID) {
	for _, p := range v.Parts {
		voters := placement.Missing(p.Replicas, p.Adding)
		there := slices.DeleteFunc(slices.Clone(voters), func(id int32) bool { n := v.Node(id); return n == nil || !n.Reachable() })
		if slices.ContainsFunc(p.Replicas, r.leaves) && (p.Leader < 0 || len(there) <= len(voters)/2) {
			out = append(out, p.PartitionID)
		}
	}
	return out
}

// holdsReplicas reports whether a leaving node has a replica of any partition, even one that is being added or removed.
func (r *removal) holdsReplicas(v *admin.View) bool {
	return slices.ContainsFunc(v.Parts, func(p *admin.PartView) bool { return slices.ContainsFunc(p.Replicas, r.leaves) })
}

func (r *removal) check(v *admin.View, id int32) error {
	n := v.Node(id)
	switch {
	case n == nil:
		return fmt.Errorf("node %d does not exist; available: %s\nif it was being removed, that has finished", id, v.NodeIDs())
	case r.force && n.Reachable():
		return fmt.Errorf("node %d is reachable at %s, and --force is only for dead nodes; omit it to drain the "+
			"node safely", id, cmp.Or(n.Addr, "its peer port"))
	case !r.force && !n.Reachable():
		return fmt.Errorf("node %d is unreachable (%s), so it cannot be drained; %s", id, n.Why, r.Advice(removalAdvice(v, id)))
	case len(v.PlanNodes(r.ids...)) == 0:
		return fmt.Errorf("cannot drain node %d: no other node is reachable; add a node first (%s)",
			id, r.Remedy(remedy.AddNode.With()).Line())
	}
	return nil
}

// removalAdvice names the forced removal even where doctor would not, since the user has asked for a removal.
func removalAdvice(v *admin.View, id int32) remedy.Advice {
	advice := v.DownAdvice(id)
	if _, offered := remedy.Find(advice.Remedies, remedy.RemoveDeadNode); offered {
		return advice
	}
	held := 0
	short := 0
	left := len(v.PlanNodes(id))
	for _, p := range v.Parts {
		if slices.Contains(p.Replicas, id) {
			held++
			if len(p.Replicas) > left {
				short++
			}
		}
	}
	loss := fmt.Sprintf("its copies of %s, of which no other node can take %d", term.Plural(held, "partition"), short)
	return remedy.Advise("%s\nto remove it nevertheless, run %s", advice, remedy.RemoveDeadNode.Losing(loss, fmt.Sprint(id)))
}

// plan returns a plan that drains the node. stuck are the partitions that cannot be moved, since they
// have lost their majority with the node.
func (r *removal) plan(v *admin.View) (plan []placement.Change, stuck []placement.PartitionID, err error) {
	plan, short, err := planDrain(v, r.ids, r.force)
	if err != nil {
		return nil, nil, err
	}
	if len(short) > 0 && !r.force {
		var why []string
		for _, t := range short {
			why = append(why, fmt.Sprintf("topic %s has replication factor %d, but only %s would remain",
				t.Topic, t.Replicas, term.Plural(t.Left, "node")))
		}
		text := fmt.Sprintf("cannot remove node %s: %s\nadd a node first (%s), or lower the replication factor:",
			term.IDText(r.ids), firstOf(why), r.Remedy(remedy.AddNode.With()).Line())
		for i, t := range short {
			if i == mostNamed {
				text += "\n  ..."
				break
			}
			text += "\n  " + r.Remedy(remedy.SetReplicas.With(t.Topic, fmt.Sprint(t.Left))).Line()
		}
		return nil, nil, errors.New(text)
	}
	plan = v.WithUnderWay(plan, func(p *admin.PartView) bool { return slices.ContainsFunc(p.Replicas, r.leaves) })
	if r.force {
		stuck = r.leaderless(v)
		plan = slices.DeleteFunc(plan, func(c placement.Change) bool { return slices.Contains(stuck, c.PartitionID) })
	}
	return plan, stuck, nil
}

// announce prints the plan and, for a dead node, which redundancy is lost.
func (r *removal) announce(v *admin.View, plan []placement.Change) {
	printPlan(r.Run, r.result, v, plan)
	if n := losingRacks(v, plan); n > 0 {
		r.Say("note: %s will be in fewer racks, and may not survive the loss of one", term.Plural(n, "partition"))
	}
	if !r.force {
		return
	}
	var fewer []string
	for _, c := range plan {
		if len(c.To) < len(c.From) {
			fewer = append(fewer, fmt.Sprintf("%s (%s instead of %d)", c.PartitionID, term.Plural(len(c.To), "replica"),
				len(c.From)))
		}
	}
	if len(fewer) > 0 {
		r.Say("%s will lose redundancy because too few nodes remain: %s",
			term.Plural(len(fewer), "partition"), firstOf(fewer))
		r.Say("after adding a node, restore the replication factor with %s",
			r.Remedy(remedy.SetReplicas.With()).Line())
	}
	if more := len(plan) - len(fewer); more > 0 {
		r.Say("%s will be under-replicated until copying finishes", term.Plural(more, "partition"))
	}
}

// losingRacks counts the changes that leave a partition's replicas in fewer racks.
func losingRacks(v *admin.View, plan []placement.Change) (count int) {
	rackOf := map[int32]string{}
	for _, n := range v.Nodes {
		rackOf[n.ID] = v.PlanNode(n).Rack
	}
	racks := func(ids []int32) int {
		set := map[string]bool{}
		for _, id := range ids {
			if rackOf[id] != "" {
				set[rackOf[id]] = true
			}
		}
		return len(set)
	}
	for _, c := range plan {
		if racks(c.To) < racks(c.From) {
			count++
		}
	}
	return count
}

func firstOf(list []string) string { return health.FirstOf(list, mostNamed) }

// stuckError returns an error if there are stuck partitions. Their only copies may be on the node's disk,
// and once it is unregistered, it cannot return with them.
func (r *removal) stuckError(stuck []placement.PartitionID) error {
	if len(stuck) == 0 {
		return nil
	}
	var names []string
	for _, id := range stuck {
		names = append(names, id.String())
	}
	return fmt.Errorf("node %s was not removed: %s would have no leader without it and may have data only on "+
		"its disk: %s\n"+
		"restart the node, or continue from their other replicas (%s); then run the command again",
		term.IDText(r.ids), term.Plural(len(stuck), "partition"), firstOf(names),
		r.Remedy(remedy.PreviewElection.With()).Line())
}

// unregister removes a node that has no replicas from the cluster.
func (r *removal) unregister(id int32) error {
	at, served, err := r.Client.Nodes.FindUnregisterNode(r.Ctx, id)
	if err != nil {
		return fmt.Errorf("node %d is drained, but no node is available to unregister it: %w", id, err)
	}
	if !served {
		r.Say("node %d is drained but still registered: this cluster version cannot remove "+
			"nodes (UnregisterBroker: UNSUPPORTED_VERSION)\n"+
			"it has no replicas and may be stopped, but new topics may be placed on it and it remains a voter in "+
			"the metadata quorum", id)
		return nil
	}
	if err := r.removeVoter(at, id); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Ctx, unregisterTimeout)
	defer cancel()
	if err := r.Client.Nodes.Unregister(ctx, at, id); err != nil {
		return fmt.Errorf("node %d is drained but still registered: %w; run the command again", id, err)
	}
	r.removed(id)
	return nil
}

func (r *removal) removed(id int32) {
	*r.result.Removed = true
	if r.force {
		r.Say("node %d was removed from the cluster; its old data directory cannot rejoin",
			id)
	} else {
		r.Say("node %d was drained and removed from the cluster; stop it now", id)
	}
}

// removeVoter changes the node from a voter of the metadata log to an observer, and waits until that is
// done. The node is still registered then, so that the others still talk to it. If it were unregistered
// first, it would be a voter that nobody talks to, and of two remaining nodes neither could become
// leader.
func (r *removal) removeVoter(at, id int32) error {
	asked := errors.New("not requested yet")
	return poll(r.Run, voterRemovalTimeout, func() (bool, error) {
		v := &admin.View{}
		r.Client.Cluster.LookAtQuorum(r.Ctx, v)
		i := slices.IndexFunc(v.Quorum.Voters, func(m admin.QuorumMember) bool { return m.ID == id })
		if v.Quorum.Err == nil && i < 0 {
			return false, nil
		}
		if v.Quorum.Err == nil && retriable(asked) {
			// The node may also refuse a repeated request; only the quorum counts.
			asked = r.Client.Nodes.RemoveVoter(r.Ctx, at, v.Quorum.Voters[i])
		}
		r.Progress.Report("waiting for node %d to leave the metadata quorum", id)
		return true, fmt.Errorf("node %d is drained but still registered: it is still a voter in the metadata quorum "+
			"after %s (%w)\n"+
			"keep it running, check that the other nodes are up (%s), then run the command again",
			id, term.Roughly(voterRemovalTimeout), errors.Join(errors.New("voter removal is pending"), v.Quorum.Err, asked), r.Suggest("cluster status"))
	})
}

// retriable reports whether to repeat a request: it got no response, or a transient error such as a leaderless metadata log.
func retriable(err error) bool {
	_, refused := errors.AsType[*kerr.Error](err)
	return (err != nil && !refused) || kerr.IsRetriable(err)
}
