package clustercmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/autopilot/placement"
	"chronik/actors/message"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// request starts or cancels the removal in the cluster.
func (r *removal) request(cancel bool) error {
	return r.Do(func(ctx context.Context) error {
		return r.Client.Nodes.Remove(ctx,
			admincall.RemoveNodesRequest{Nodes: r.ids, Cancel: cancel, Force: r.force, Parallel: r.CLI.Int("parallel")})
	})
}

// skipRemoved lets a repeated command watch or cancel a removal that has finished for some of its nodes.
func (r *removal) skipRemoved() {
	if len(r.ids) < 2 {
		return
	}
	a, err := command.Query(r.Run, r.Client.Cluster.Autopilot)
	if err != nil {
		return // the nodes are checked again later
	}
	if left := stillRemoving(a, r.ids); len(left) > 0 && len(left) < len(r.ids) {
		r.Note("skipping node %s: not a cluster member", term.IDText(placement.Missing(r.ids, left)))
		r.ids = left
	}
}

// stillRemoving returns the members among ids, or nil unless all of them are being removed: a command with a mistyped
// id must start nothing.
func stillRemoving(a *message.AutopilotStatus, ids []int32) (left []int32) {
	for _, n := range a.Nodes {
		switch {
		case !slices.Contains(ids, n.ID):
		case !n.Removing:
			return nil
		default:
			left = append(left, n.ID)
		}
	}
	return left
}

func (r *removal) cancel() error {
	if r.force || r.CLI.Bool("dry-run") {
		return term.Usage("--cancel cannot be combined with --force or --dry-run")
	}
	if err := r.request(true); err != nil {
		return err
	}
	r.Say("node %s stays in the cluster; moves that have started will finish", term.IDText(r.ids))
	return nil
}

// watch waits until the cluster has removed the nodes. plan is only a forecast: the cluster makes its own.
func (r *removal) watch(v *admin.View, plan []placement.Change) error {
	began, replicas := time.Now(), 0
	err := poll(r.Run, r.Timeout, func() (bool, error) {
		a, err := command.Query(r.Run, r.Client.Cluster.Autopilot)
		if err != nil {
			return retriable(err), fmt.Errorf("cannot follow the removal, which continues: %w", err)
		}
		nodes := slices.DeleteFunc(a.Nodes, func(n message.NodeStatus) bool { return !r.leaves(n.ID) })
		if len(nodes) == 0 {
			return false, nil
		}
		left := 0
		for _, n := range nodes {
			left += n.Replicas
			// A new metadata leader may not have applied the request yet.
			if !n.Removing && time.Since(began) > failoverTimeout {
				return false, fmt.Errorf("node %d was not removed: its removal was cancelled", n.ID)
			}
		}
		replicas = max(replicas, left)
		text := drainText(a, r.ids, left)
		r.Progress.Bar(replicas-left, max(replicas, 1), text)
		return true, fmt.Errorf("node %s was not removed after %v: %s; the removal continues (%s)",
			term.IDText(r.ids), r.Timeout, text, r.Suggest("cluster autopilot"))
	})
	if err != nil {
		return err
	}
	if len(plan) > 0 {
		r.Say("%s", (&progress{total: len(plan), done: len(plan), began: began}).summary(time.Now()))
		if err := r.reportOutcome(v, plan); err != nil {
			r.Note("cannot read the new assignments: %v", err)
		}
	}
	for _, id := range r.ids {
		r.removed(id)
	}
	return nil
}

func drainText(a *message.AutopilotStatus, ids []int32, left int) string {
	if left == 0 {
		return "waiting for the metadata quorum to change"
	}
	text := term.Plural(left, "replica") + " left"
	for _, b := range a.Blocked {
		// The replicas of a dead node are healed, not drained.
		if b.Kind == string(placement.Drain) || (b.Kind == string(placement.Heal) && slices.Contains(ids, b.Node)) {
			return text + "; " + blockedText(b)
		}
	}
	for _, m := range a.Moving {
		if m.Waiting != "" {
			return fmt.Sprintf("%s; %s is waiting: %s", text, m.Partition, m.Waiting)
		}
	}
	return text
}

// reportOutcome replaces the forecast in the result with where the partitions went, and elects their leaders.
func (r *removal) reportOutcome(before *admin.View, plan []placement.Change) error {
	var v *admin.View
	err := poll(r.Run, failoverTimeout, func() (_ bool, err error) { // a removed node may still be asked
		v, err = look(r.Run)
		return err != nil || r.holdsReplicas(v), err
	})
	if err != nil {
		return err
	}
	moves := r.result.Reassignments[len(r.result.Reassignments)-len(plan):]
	for i := range plan {
		c, m := &plan[i], &moves[i]
		if p := v.Part(c.PartitionID); p != nil {
			c.To = p.Target()
			m.New, m.CopyBytes = c.To, int64(len(c.Adding()))*before.Part(c.PartitionID).Size
		}
	}
	return electAndReport(r.Run, r.result, preferredOf(plan))
}
